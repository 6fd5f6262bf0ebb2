# seeds/monitors/large-orders.yaml
id: large-orders
network: shop
selector: { country: DE }
predicate: cents >= 50000
message: "Order {{ event.id }} is worth {{ event.cents | units(2) }} EUR"
sinks: [console]
