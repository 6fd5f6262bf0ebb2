# seeds/sinks/console.yaml
id: console
module: log
config: { format: message }
