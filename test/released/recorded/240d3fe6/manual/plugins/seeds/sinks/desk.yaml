# seeds/sinks/desk.yaml
id: desk
module: tickets
config: { url: "https://desk.example", token: "env:DESK_TOKEN" }
