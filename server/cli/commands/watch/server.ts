import { Effect, Option, Predicate, Record } from "effect"
import type { WatchDefinition, WatchedAddress } from "../../../../core/model/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { send } from "../../client/command.ts"
import { isServerUp } from "../../client/is-up.ts"
import { operation } from "../../client/operation.ts"
import { idOf, type ReadSeeds } from "../../runtime/offline.ts"
import { configuredSeeds, isSameDirectory } from "../../terminal/hints.ts"
import { oneLine } from "../../terminal/table.ts"

/* A running server may have addresses that the files lack, and lack some that they have. No file can change those. */

const WATCHES = operation(
  `{ networks { id } watches { id revision presets addresses { network address name presets } } }`,
)
const PUT = operation(`mutation ($input: WatchInput!) { putWatch(input: $input) { id } }`)

export interface StoredWatch extends WatchDefinition {
  readonly revision: string
}

interface OnServer {
  /** The watches that the server has stored; null if they are not known. */
  readonly stored: ReadonlyArray<StoredWatch> | null
  /** The warning that a server runs, but its watches could not be read; otherwise null. */
  readonly warning: string | null
}

const NO_SERVER: OnServer = { stored: null, warning: null }

const WAIT = "10 seconds"

/**
 * Asks the running server for its watches, which may have been edited in the console. A server of other seeds, such as
 * the demo, counts as none.
 */
export const storedWatches = Effect.fnUntraced(
  function* (seeds: ReadSeeds) {
    if (!isSameDirectory(seeds.directory, yield* configuredSeeds) || !(yield* isServerUp)) return NO_SERVER
    const { networks, watches } = yield* Effect.timeoutOrElse(send(Option.none(), WATCHES, {}), {
      duration: WAIT,
      orElse: () => Effect.fail(failed(`the server did not answer within ${WAIT}`)),
    })
    if (!seeds.all("network").some((seed) => networks.some(({ id }) => id === idOf(seed)))) return NO_SERVER
    const stored = watches.map(
      (watch) =>
        ({
          ...watch,
          addresses: watch.addresses.map((one) => Record.filter(one, Predicate.isNotNull)),
        }) as unknown as StoredWatch,
    )
    return { stored, warning: null }
  },
  Effect.catch(({ message }) =>
    Effect.succeed<OnServer>({
      stored: null,
      warning: `Warning: edits in the console could not be read, because ${oneLine(message)}. Correct that, and repeat this.`,
    }),
  ),
)

export const putAddresses = ({ id, revision, presets }: StoredWatch, addresses: ReadonlyArray<WatchedAddress>) =>
  send(Option.none(), PUT, { input: Option.some({ id, presets, addresses, keepAbis: true, ifRevision: revision }) })
