# seeds/sinks/terminal.yaml
id: terminal
module: log
config: { format: json }
