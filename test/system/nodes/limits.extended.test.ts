import * as capacity from "../../../server/devnet/simulated/faults/capacity.ts"
import { resultLimit } from "../../../server/devnet/simulated/faults/limits.ts"
import { lacksMethod } from "../../../server/devnet/simulated/faults/transport.ts"
import { scenario } from "./scenario.ts"
import { PAYMENTS } from "./traffic.ts"

scenario("a node that accepts three calls per batch", {
  fault: () => capacity.batchLimit(3, { form: "an error for each call", status: 500 }),
  blocks: 33,
})

scenario("a node that counts each call against a rate limit", {
  fault: ({ clock }) =>
    capacity.callRateLimit(50, { form: "one error object", status: 429 }, () => clock.currentTimeMillisUnsafe()),
  config: { poll_interval_ms: 50 },
  blocks: 32,
})

scenario("a node that fails long ranges in unknown words", {
  fault: () => capacity.failsLongRanges(10, { form: "one error object", message: "canceled due to enabled timeout" }),
})

scenario("a node that names a range limit", { fault: () => capacity.namedRangeLimit(10) })

scenario("a node that fails large batches of blocks and receipts", {
  fault: () => capacity.failsLargeResponses(6000, { form: "plain text", status: 502 }),
  traffic: PAYMENTS,
  blocks: 16,
  lineups: ["alone"],
})

scenario("a node without block receipts that refuses the logs of one block", {
  fault: () => [resultLimit(1), lacksMethod("eth_getBlockReceipts")],
  aloneStops: { before: 4, error: /more than 1 results.*logs of block 4.*add a node/ },
  lineups: ["alone"],
})

scenario("a node that refuses the logs and receipts of a block near the head", {
  fault: ({ chain }) => ({
    ...resultLimit(1),
    answer: ({ method, params: [block] }, _, given) =>
      (block?.blockHash ?? block) === chain.at(4)!.hash ||
      (block?.fromBlock <= 4 && block?.toBlock >= 4) ||
      (method === "eth_getBlockReceipts" && block === "0x4")
        ? { error: { code: -32000, message: "response too large" } }
        : given(),
  }),
  blocks: 4,
  aloneStops: { before: 4, error: /logs of block 4.*add a node/ },
  lineups: ["alone"],
})
