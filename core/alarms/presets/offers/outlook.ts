import { Effect } from "effect"
import { formatCount, formatDuration } from "../../../base/format.ts"
import { confirmationsOn } from "../../../model/confirmations.ts"
import type { SinkDefinition } from "../../../model/resource.ts"
import { DEPOSITS } from "../../../model/watch.ts"
import type { Resources } from "../../../services/resources.ts"

/** What running some monitors will be like, in sentences. */
export interface Outlook {
  /** A sentence about the calls that the monitors cost, or null if the source cannot tell. */
  readonly cost: string | null
  /** That cost as a number of calls a day. */
  readonly calls: number | null
  /** Where the network's confirmations do not suit the presets. */
  readonly warnings: ReadonlyArray<string>
}

type Sinks = ReadonlyArray<Pick<SinkDefinition, "id" | "confirmations">>

const unconfirmed = (network: string, sinks: Sinks) => {
  const waiting = sinks.filter(({ confirmations }) => confirmationsOn(confirmations, network)).map(({ id }) => id)
  return waiting.length > 0
    ? `Credit the deposits of ${network} only in a sink that waits for confirmations: ${waiting.join(", ")}. Other sinks and the feed get them at once.`
    : `The network ${network} has no confirmations, so a deposit can be reported and then retracted. Before you credit deposits, give the sink or action that credits them its own confirmations.`
}

const delayed = (network: string, ms: number) =>
  `The network ${network} waits for confirmations, so each alarm comes about ${formatDuration(Math.round(ms / 1000) * 1000, 2)} late. If it credits no deposits, set its confirmations to 0. Otherwise first give the same confirmations to each sink and action that credits them. A ledger that reads the feed needs a network of its own; include payment in its monitors before you move them.`

export const about = (calls: number) => formatCount(Math.round(Number(calls.toPrecision(2))))

/** Asks for the `Outlook` of some selectors. `presets` are the names of those that generated them, and `sinks` those that exist. */
export const outlookOf = (
  resources: Resources["Service"],
  network: string,
  presets: ReadonlyArray<string>,
  selectors: ReadonlyArray<unknown>,
  sinks: Sinks,
) =>
  Effect.match(resources.forecast(network, selectors), {
    onFailure: ({ message }): Outlook => ({
      cost: null,
      calls: null,
      warnings: [`The cost and the confirmations could not be checked: ${message}.`],
    }),
    onSuccess: (forecast): Outlook => {
      if (forecast === null) return { cost: null, calls: null, warnings: [] }
      const { followingCalls, selectorCalls, delayMs, isUnconfirmed } = forecast
      return {
        cost: `This costs about ${about(followingCalls + selectorCalls)} calls a day. Of these, ${about(followingCalls)} follow the chain, for all monitors of the network.`,
        calls: followingCalls + selectorCalls,
        warnings: [
          ...(isUnconfirmed && presets.includes(DEPOSITS) ? [unconfirmed(network, sinks)] : []),
          ...(delayMs >= 1000 && presets.some((name) => name !== DEPOSITS) ? [delayed(network, delayMs)] : []),
        ],
      }
    },
  })
