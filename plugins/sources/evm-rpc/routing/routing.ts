import { Effect } from "effect"
import type { Interest, InterestSet } from "../../../../core/plugin/source.ts"
import type { WatchedFactory } from "../selectors/factory.ts"
import { readSelector, type Selector, type Watched } from "../selectors/selector.ts"
import { compileDetails, type Details } from "./details.ts"
import { Factories } from "./factories.ts"
import { compileLogs, type LogRouting } from "./log-routing.ts"
import { SignatureCheck } from "./signature-check.ts"
import { StateRoute } from "./state-route.ts"
import { TraceRouting, TransferRouting } from "./trace-routing.ts"
import { TransactionRouting } from "./transaction-routing.ts"

/** What the interests need of each block in addition to its logs. */
export type BlockNeed = "nothing" | "headers" | "transactions"

/** An interest with its parsed selector. */
interface WatchedInterest extends Omit<Interest<Selector>, "selector"> {
  readonly watched: Watched
}

/** The interests of one version, compiled. */
export class Routing {
  readonly version: number
  readonly logs: LogRouting
  readonly signatures: SignatureCheck
  readonly transactions: TransactionRouting
  /** These two are null while no interest needs them. */
  readonly transfers: TransferRouting | null
  readonly traces: TraceRouting | null
  readonly details: Details
  readonly states: ReadonlyArray<StateRoute>
  /** The interests in blocks. */
  readonly blocks: ReadonlyArray<string>
  /** Interests that are left out until the past of their factory is known, with what they wait for. */
  readonly pending: ReadonlyMap<string, string>

  constructor(
    version: number,
    read: ReadonlyArray<WatchedInterest>,
    factories: Factories = new Factories(),
    details: Details = new Map(),
  ) {
    this.version = version
    this.details = details
    const ofKind = <Kind extends Watched["kind"]>(kind: Kind) =>
      read.filter(
        (one): one is WatchedInterest & { readonly watched: Extract<Watched, { kind: Kind }> } =>
          one.watched.kind === kind,
      )
    const [events, calls] = [ofKind("event"), ofKind("call")]
    const made = [...events, ...calls, ...ofKind("state")].flatMap(({ id, watched: { factory } }) =>
      factory === null ? [] : [{ id, factory }],
    )
    factories.use(made.map(({ factory }) => factory))
    this.pending = new Map(
      made.flatMap(({ id, factory }) => (factories.of(factory).followed ? [] : [[id, waitsFor(factory)]])),
    )
    const isReady = ({ id }: WatchedInterest) => !this.pending.has(id)
    const followed = made.filter(({ id }) => !this.pending.has(id)).map(({ factory }) => factory)
    this.logs = compileLogs(events.filter(isReady), followed, factories)
    this.signatures = new SignatureCheck([...events, ...calls].filter(isReady), factories)
    const readyCalls = calls.filter(isReady).map(({ id, watched }) => ({
      id,
      watched,
      children: watched.factory === null ? null : factories.of(watched.factory),
    }))
    const transfers = ofKind("native_transfer")
    this.transfers = transfers.length === 0 ? null : new TransferRouting(transfers)
    this.traces = TraceRouting.of(readyCalls, transfers)
    this.transactions = new TransactionRouting(
      readyCalls,
      ofKind("transaction"),
      this.transfers?.needsReceipt,
      this.traces !== null,
    )
    this.states = ofKind("state")
      .filter(isReady)
      .map((one) => new StateRoute(one, factories))
    this.blocks = ofKind("block").map(({ id }) => id)
  }

  /** Compiles the interests of a version. */
  static of({ version, interests }: InterestSet<Selector>, factories?: Factories): Routing {
    const read = interests.flatMap(({ id, selector, mayMatch, lists }) => {
      const watched = { ...readSelector(selector), views: lists }
      return "problems" in watched ? [] : [{ id, watched, ...(mayMatch && { mayMatch }), ...(lists && { lists }) }]
    })
    return new Routing(version, read, factories, compileDetails(interests))
  }

  get need(): BlockNeed {
    if (!this.transactions.isEmpty) return "transactions"
    return this.blocks.length > 0 ? "headers" : "nothing"
  }

  /** A routing with filters for the current children of factories. A new `version` means that lists changed. */
  refreshed(version = this.version): Routing {
    const logs = this.logs.refreshed(version !== this.version)
    if (logs === this.logs && version === this.version) return this
    return Object.assign(Object.create(Routing.prototype) as Routing, this, { logs, version })
  }
}

const waitsFor = ({ addresses }: WatchedFactory): string =>
  `waiting for the search for contracts that the factory ${addresses.join(", ")} created earlier`

/** Returns the routing for the current interests and children. It is compiled again only when they change. */
export const routingOf = (
  interests: Effect.Effect<InterestSet<Selector>>,
  factories: Factories,
): Effect.Effect<Routing> => {
  let compiled: Routing | undefined
  let unknown = 0
  let last: InterestSet<Selector>["interests"] = []
  return Effect.map(interests, (set) => {
    const isSame =
      compiled?.version === set.version ||
      (set.interests.length === last.length && set.interests.every((interest, i) => interest === last[i]))
    last = set.interests
    // A factory whose past became known makes interests of the same version ready.
    if (compiled !== undefined && isSame && factories.unknown.length === unknown)
      compiled = compiled.refreshed(set.version)
    else compiled = Routing.of(set, factories)
    unknown = factories.unknown.length
    return compiled
  })
}
