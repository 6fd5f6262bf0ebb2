# seeds/sinks/my-app.yaml
id: my-app
module: webhook
config: { url: "env:WEBHOOK_URL", signing_secrets: ["env:SIGNING_SECRET"] }
