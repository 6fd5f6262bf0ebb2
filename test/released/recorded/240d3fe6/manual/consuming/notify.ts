// notify.ts
import { Blockwatcher, functionSink, layerSqlite } from "blockwatcher"
import { local, transfers } from "./resources.ts"

const notify = functionSink({
  id: "notify",
  on: transfers,
  buffer: "DURABLE",
  deliver: async (item) => {
    if (item.type === "match") console.log(`${item.id}: received ${item.event.args.value}`)
    if (item.type === "retracted") console.log(`${item.match_id}: removed by a reorg`)
  },
})

const runtime = await Blockwatcher.start({
  storage: layerSqlite({ path: "data/notify.db" }),
  resources: { networks: [local], sinks: [notify] },
})

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => runtime.stop())
