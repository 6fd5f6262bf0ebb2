# seeds/sinks/ledger.yaml
id: ledger
module: webhook
config:
  url: http://127.0.0.1:9000
  signing_secrets: ["env:LEDGER_SIGNING_SECRET"]
buffer: DURABLE
resets: true
