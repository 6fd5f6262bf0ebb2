import * as limits from "../../../server/devnet/simulated/faults/limits.ts"
import { scenario } from "./scenario.ts"
import { PAYMENTS } from "./traffic.ts"

scenario("a node that names a range limit", { fault: () => limits.rangeLimit(10) })

scenario("a node that refuses large responses", {
  fault: () => limits.tooLarge(10_000),
  traffic: PAYMENTS,
  lineups: ["alone"],
})

scenario("a node that refuses the logs of one block", {
  fault: () => limits.resultLimit(1),
  aloneStops: { before: 4, error: /more than 1 results/ },
})
