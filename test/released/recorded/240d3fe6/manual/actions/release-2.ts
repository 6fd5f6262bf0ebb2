// release-2.ts
import { Action, Blockwatcher } from "blockwatcher"
import { Reserved, storage } from "./shared.ts"

const payout = Action.async({
  name: "payout",
  formerly: ["pay"],
  on: Reserved,
  run: async ({ event: { payload } }) => {
    console.log(`payout: ${payload.amount} to ${payload.customer}`)
  },
})

const runtime = await Blockwatcher.start({ storage, actions: [payout] })
process.once("SIGINT", runtime.stop).once("SIGTERM", runtime.stop)
