import { monitor, sink } from "./fake-engine.ts"
import { serveFake } from "./serve-fake.ts"

// A server with 10,000 monitors. One character of each selector makes V8 keep a result at two bytes per character.
const { engine, url } = await serveFake()
engine.sinks = Array.from({ length: 20 }, (_, i) => sink({ id: `s${i}` }))
engine.monitors = Array.from({ length: 10_000 }, (_, i) =>
  monitor({ id: `m${i}`, selector: { note: `→${i}`.padEnd(250, "x") }, sinks: [`s${i % 20}`, `s${(i + 1) % 20}`] }),
)
console.log(`open ${url}`)
