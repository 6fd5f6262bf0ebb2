// release-1.ts
import { Action, Blockwatcher } from "blockwatcher"
import { Reserved, storage } from "./shared.ts"

const pay = Action.async({
  name: "pay",
  on: Reserved,
  run: async () => {
    throw new Error("the bank is down")
  },
})

const runtime = await Blockwatcher.start({ storage, actions: [pay] })
await runtime.emit(Reserved, { customer: "alice", amount: 60n })
await runtime.stop()
