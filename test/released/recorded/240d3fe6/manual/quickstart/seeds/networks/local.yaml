# seeds/networks/local.yaml
id: local
module: evm-rpc
config:
  chain_id: 31337
  url: http://127.0.0.1:8545
  confirmations: 0
