// The example has its own test, which users copy with it.
await import("../../examples/shop/shop.test.ts")
