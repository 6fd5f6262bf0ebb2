import pagerduty from "blockwatcher/plugins/pagerduty"
import { Effect } from "effect"
import type { Address, Hex } from "viem"
import { respond, startReceiver } from "../../support/receiver.ts"
import { StandardContracts } from "../../support/standard-contracts.ts"
import { type RecordedBlock, startChain } from "./chain.ts"

/** Starts the chain of a network, and a pager whose plugin and secret are called `pagerName`. */
export const startServices = Effect.fnUntraced(function* (
  network: string,
  pagerName: string,
  blocks: ReadonlyArray<RecordedBlock>,
) {
  const chain = yield* startChain(blocks)
  const contracts = new StandardContracts(chain.anvil)
  const pager = yield* startReceiver()
  pager.always(respond(202, { body: `{ "status": "success" }` }))
  return {
    network,
    chain,
    contracts,
    /** Lets a Safe run a transaction, and returns its block. */
    execute: (safe: Address, to: Address, data: Hex) =>
      Effect.promise(async () => Number((await contracts.execute(safe, to, data)).blockNumber)),
    /** What the pager was asked to do, and to which incident. */
    paged: Effect.sync(() =>
      pager.requests.map(({ body }): string => {
        const { event_action, dedup_key } = JSON.parse(body.toString())
        return `${event_action} ${dedup_key}`
      }),
    ),
    // The plugin called pagerduty is answered by a mock of the folder on-call.
    plugins: [{ ...pagerduty, name: pagerName }],
    secrets: { [`${network}_node`]: chain.url, [pagerName]: pager.origin },
  }
})

export type Services = Effect.Success<ReturnType<typeof startServices>>
