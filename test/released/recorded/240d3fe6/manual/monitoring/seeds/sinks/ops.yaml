# seeds/sinks/ops.yaml
id: ops
module: slack
config: { url: "env:SLACK_URL" }
