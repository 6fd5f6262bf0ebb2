# The monitors that a watch derives name no sinks, so a route says where their matches go.
id: all-to-console
match: {}
sinks: [console]
