# seeds/networks/shop.yaml
id: shop
module: orders
config: { url: "http://127.0.0.1:8080", token: "env:SHOP_TOKEN", start: 1767225600 }
