// my-plugins/orders/index.test.ts
import { test } from "node:test"
import { Effect } from "effect"
import { sourceConformance } from "blockwatcher/plugin"
import plugin from "./index.ts"

const checks = sourceConformance({
  plugin,
  config: { url: "http://127.0.0.1:8080", token: "your-token" },
  selectors: [{ country: "DE" }],
  range: { from: 1767225600, to: 1767225609 }, // Each half needs an order.
})
for (const { name, effect } of checks) test(name, () => Effect.runPromise(effect))
