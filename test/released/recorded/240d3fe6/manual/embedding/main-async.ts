// main-async.ts
import { Blockwatcher, layerSqlite } from "blockwatcher"
import { largeTransfers, resources } from "./resources.ts"

const storage = layerSqlite({ path: "data/watch.db" })
const runtime = await Blockwatcher.start({ storage, resources })

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => runtime.stop())

for await (const { type, event } of runtime.feed.stream(largeTransfers, { from: "now" })) {
  console.log(type, event.args.value, "to", event.args.to)
}
