/* The confirmations that the sinks and actions of a network wait for, and the fault that one cannot get them. */
import { Effect } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { networkWaitOrNull } from "../../definitions/catalog/network-plugin.ts"
import {
  type ChainDepth,
  type Confirmations,
  confirmationsOn,
  newestConfirmed,
  type WaitsView,
} from "../../model/confirmations.ts"
import { covers, longerWait } from "../../model/wait-order.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import { actionOf, type ActionRelease, OUTBOX_SINK, recipientOfAction } from "../../storage/events.ts"
import type { Outbox } from "../../storage/storage.ts"
import type { NetworkCondition } from "./network-condition.ts"

/** A network's id, with the definitions that this process has. */
interface Definitions {
  readonly network: string
  readonly catalog: Catalog
  readonly plugins: Plugins["Service"]
}

/** The wait that confirms fewer blocks. At head 112, "finalized" is stricter than 12 until block 100 is finalized. */
const stricter = (a: Confirmations, b: Confirmations, depth: ChainDepth): Confirmations => {
  if (covers(a, b) || covers(b, a)) return longerWait(a, b)
  return (newestConfirmed(depth, a) ?? -Infinity) <= (newestConfirmed(depth, b) ?? -Infinity) ? a : b
}

/** Tells how long the sinks and actions of one network wait. It reads their current definitions for each answer. */
export class NetworkWaits {
  readonly #options: Definitions
  readonly #condition: NetworkCondition
  readonly #outbox: Outbox | undefined

  constructor(options: Definitions, condition: NetworkCondition, outbox: Outbox | undefined) {
    this.#options = options
    this.#condition = condition
    this.#outbox = outbox
  }

  /**
   * The confirmations of a sink or an action, the strictest at `depth` if processes differ. Null if its map lacks the
   * network, or if no process knows it.
   */
  of(recipient: string, depth: ChainDepth = this.#condition.depth ?? { latest: 0 }): Confirmations | null {
    const declared = this.#declared(recipient)
    if (declared.length === 0 || !declared.every((one) => one !== null)) return null
    const { network, catalog } = this.#options
    const own = declared.reduce((a, b) => stricter(a, b, depth))
    return actionOf(recipient) === null ? own : longerWait(own, catalog.keptWaits.get(network) ?? 0)
  }

  /** The confirmations that the network itself waits for, or null if its plugin cannot tell them now. */
  get ofNetwork(): Confirmations | null {
    const { network, catalog, plugins } = this.#options
    const stored = catalog.networks.get(network)
    return stored === undefined ? 0 : networkWaitOrNull(plugins, stored.definition)
  }

  /** Whether a sink or an action gets the matches of an enabled payment monitor of this network. */
  getsPayments(recipient: string): boolean {
    const { network, catalog } = this.#options
    const action = actionOf(recipient)
    const releases = action === null ? [] : this.#releasesOf(action)
    return [...(catalog.totals.get(network)?.payments ?? [])].some(({ stored: { definition } }) => {
      if (!catalog.effectiveSinks(definition).includes(action === null ? recipient : OUTBOX_SINK)) return false
      // An action that no process knows may take any monitor.
      return releases.length === 0 || releases.some(({ monitors }) => monitors.includes(definition.id))
    })
  }

  /** A recipient's confirmations on this network, in each of its definitions. Null stands for a map that lacks the network. */
  #declared(recipient: string): ReadonlyArray<Confirmations | null> {
    const { network, catalog } = this.#options
    const action = actionOf(recipient)
    if (action === null) {
      const declared = catalog.sinkWaits.get(recipient)
      return declared === undefined ? [] : [confirmationsOn(declared, network)]
    }
    const releases = this.#releasesOf(action)
    const waitOf = ({ confirmations }: ActionRelease) => confirmationsOn(confirmations, network)
    // The release before the one that adds a network cannot have a value for it.
    const concerned = releases.filter((one) => waitOf(one) !== null || this.#isReached(one))
    return (concerned.length > 0 ? concerned : releases).map(waitOf)
  }

  #releasesOf(action: string): ReadonlyArray<ActionRelease> {
    return [this.#outbox?.actions.get(action) ?? [], this.#outbox?.others?.releases.get(action) ?? []].flat()
  }

  #isReached({ monitors }: ActionRelease): boolean {
    const { network, catalog } = this.#options
    return monitors.some((monitor) => catalog.sinksOf(network, monitor)?.includes(OUTBOX_SINK))
  }

  /** The recipients that get the network's matches after confirmations of their own, or that have unconfirmed ones. */
  get #recipients(): ReadonlyArray<string> {
    const { network, catalog } = this.#options
    const reached = catalog.totals.get(network)?.sinks
    const sinks = [...(reached?.keys() ?? [])].filter((sink) => this.#declared(sink).length > 0)
    const actions = [...(this.#outbox?.actions.keys() ?? []), ...(this.#outbox?.others?.releases.keys() ?? [])]
      .filter((name) => this.#releasesOf(name).some((one) => this.#isReached(one)))
      .map(recipientOfAction)
    const withWait = [...sinks, ...actions].filter((recipient) => this.of(recipient) !== 0)
    return [...new Set([...withWait, ...this.#condition.status.unconfirmed.map(({ recipient }) => recipient)])]
  }

  /** What views need to say how long a match still waits. Undefined if no recipient waits. */
  get view(): WaitsView | undefined {
    const known = this.#recipients.flatMap((recipient) => {
      const confirmations = this.of(recipient)
      return confirmations === null ? [] : [[recipient, longerWait(confirmations, this.ofNetwork ?? 0)] as const]
    })
    return known.length === 0 ? undefined : { confirmations: Object.fromEntries(known), depth: this.#condition.depth }
  }

  /** The confirmations that the source must be able to tell, each once. */
  get wanted(): ReadonlyArray<Confirmations> {
    const waits = this.#recipients.flatMap((recipient) => {
      const strictest = this.of(recipient)
      if (strictest === null) return []
      return [
        strictest,
        ...this.#declared(recipient)
          .filter((one) => one !== null)
          .filter((one) => !covers(strictest, one)),
      ]
    })
    return [...new Set(waits)]
  }

  /**
   * The longest wait in primaries, by which the journal grows. With a `journal_depth` of 1,024 and a wait of 5,000, a fork of
   * 6,000 blocks still retracts what the sink has got.
   */
  get longest(): number {
    const depth = this.#condition.depth ?? { latest: 0 }
    return Math.max(0, ...this.wanted.map((one) => depth.latest - (newestConfirmed(depth, one) ?? depth.latest)))
  }

  /**
   * The lowest primary with a tag that a recipient waits for, or Infinity if none waits for a tag. It is 0 while the source
   * has not told it, as after a start, because a fork may then begin anywhere in the journal.
   */
  get lowestTagged(): number {
    return Math.min(
      ...this.wanted.map((one) => (typeof one === "string" ? (this.#condition.depth?.[one] ?? 0) : Infinity)),
    )
  }

  /** Why a recipient will never get its matches as things are, or null if it will. */
  #problemOf(recipient: string): string | null {
    const { source, status, depth } = this.#condition
    const action = actionOf(recipient)
    const name = action === null ? `sink ${recipient}` : `action ${action}`
    const confirmations = this.of(recipient)
    // They are about to be dropped.
    if (action !== null && this.#outbox?.others?.retired.has(action)) return null
    if (this.#declared(recipient).length === 0) return `matches wait for ${name}, which this program does not have`
    if (confirmations === null) return `the confirmations of ${name} have no value for ${this.#options.network}`
    if (confirmations !== 0 && source?.knowsDepth === false && status.reading)
      return `${name} has confirmations, but the network's source cannot tell how deep a block is`
    if (typeof confirmations === "string" && depth?.[confirmations] === null)
      return `${name} waits for ${confirmations} blocks, but no node reports which those are`
    return null
  }

  /**
   * Reports a trouble while a recipient cannot get its confirmations. It also wakes the pipeline while deliveries wait,
   * because the edit of a sink refreshes only the networks whose monitors still reach it. Never ends.
   */
  readonly watch = Effect.gen({ self: this }, function* () {
    const setTrouble = yield* makeTrouble({ network: this.#options.network })
    const check = Effect.sync(() => {
      const { status, pipeline } = this.#condition
      if (status.unconfirmed.length > 0) pipeline?.wakeConfirmer()
      const problems = this.#recipients.flatMap((recipient) => this.#problemOf(recipient) ?? [])
      setTrouble(problems.length === 0 ? null : "confirmations_unknown", problems.join("; "))
    })
    return yield* backgroundJob("check the confirmations of sinks", check, { before: "5 seconds" })
  }).pipe(Effect.scoped)
}
