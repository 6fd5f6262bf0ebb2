# seeds/sinks/shop.yaml
id: shop
module: webhook
config: { url: "env:SHOP_URL" }
