/*
 * With `--confirmations`, five sinks and an action wait for a number of blocks, or for `safe` or `finalized`. These seeds
 * check that each of them:
 * - gets no match before its block has met the wait;
 * - gets no retraction from a block that never met it, unless a lost database may have sent the match;
 * - holds every confirmed match once and no orphaned one, whenever it has had time to catch up.
 *
 * No fork counts as deeper than the journal. The checks of every seed apply too, so a canonical match is not retracted, and an emission arrives in one message.
 */
import { Effect, Schema } from "effect"
import { Match, type Storage } from "../../../core/index.ts"
import type { NewMatch } from "../../../core/storage/storage.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { dueTo } from "../checks.ts"
import { ACTIONS } from "../ledger.ts"
import { keyOf } from "../oracle.ts"
import type { Content } from "../receivers.ts"
import type { Simulation } from "../simulation.ts"
import { Depths } from "./depths.ts"
import { ACTION_WAIT, ADDED, lagsOf, type Wait, WAITING_MONITORS, WAITING_SINKS } from "./setup.ts"

const Block = Schema.Struct({ number: Schema.Int, hash: Schema.String })

const Transfer = Schema.Struct({ block: Block, log: Schema.Struct({ index: Schema.Int }) })

/** The sinks and the action that wait for confirmations, with what each may hear and must hold. */
export class WaitingRecipients {
  readonly random: Random
  /** Whether the operator has added the monitor `ADDED`. */
  hasAdded = false
  readonly #simulation: Simulation
  readonly #depths: Depths
  /** The wait of each recipient. During an edit it has two, and the last is the new one. */
  readonly #waits = new Map<string, ReadonlyArray<Wait>>([
    ...WAITING_SINKS.map(({ id, policies }) => [id, [policies["confirmations"] as Wait]] as const),
    [ACTIONS, [ACTION_WAIT]],
  ])
  /** The blocks of which a recipient may hear, as `<recipient> <hash>`. */
  readonly #allowed = new Set<string>()
  /** The block of each match by its id, because a retraction names only the id. */
  readonly #blocks = new Map<string, typeof Block.Type>()
  /** The ids of the matches that a lost database may have sent. */
  readonly #doubtful = new Set<string>()
  /** What the action holds, by the id of the match. */
  readonly #credited = new Map<string, { readonly key: string }>()

  constructor(simulation: Simulation) {
    this.#simulation = simulation
    this.random = new Random(simulation.seed, "confirmations")
    this.#depths = new Depths(simulation.chain, lagsOf(simulation.seed))
    simulation.chain.watch(() => this.#allow())
  }

  #allow(): void {
    for (const [recipient, waits] of this.#waits)
      for (const hash of waits.flatMap((wait) => this.#depths.everConfirmed(wait)))
        this.#allowed.add(`${recipient} ${hash}`)
  }

  /** Runs the edit of a sink's wait. Either wait may apply until it has ended. */
  readonly editing = Effect.fnUntraced(function* (
    this: WaitingRecipients,
    sink: string,
    wait: Wait,
    edit: Effect.Effect<void>,
  ) {
    this.#waits.set(sink, [...this.#waits.get(sink)!, wait])
    this.#allow()
    yield* edit
    this.#waits.set(sink, [wait])
  })

  /** Notes that a backup is taken of a database that will be lost. Orphaned matches are retracted by then. */
  doubtMatches(): void {
    const { chain } = this.#simulation
    for (const [id, { number, hash }] of this.#blocks) if (chain.at(number)?.hash === hash) this.#doubtful.add(id)
  }

  /** Learns the blocks of matches, checks rollbacks, and makes the pages of a release so short that kills fall between them. */
  watchStorage(storage: Storage["Service"]): Storage["Service"] {
    const learn = (matches: ReadonlyArray<Pick<NewMatch, "id" | "payload">>) => {
      for (const { id, payload } of matches) this.#blocks.set(id, JSON.parse(payload).event.block)
    }
    const pages = new Random(this.#simulation.seed, "pages")
    return {
      ...storage,
      commitBatch: (owner, input) => (learn(input.matches), storage.commitBatch(owner, input)),
      commitLate: (owner, input) => {
        learn(input.backfill?.emissions.flat() ?? input.matches)
        return storage.commitLate(owner, input)
      },
      rewind: (owner, depth) =>
        Effect.tap(storage.rewind(owner, depth), ({ gap }) =>
          Effect.sync(
            () => gap !== null && this.#simulation.violation("a fork within the wait counts as a journal gap"),
          ),
        ),
      releaseConfirmed: (owner, page) =>
        storage.releaseConfirmed(owner, { ...page, limit: pages.pick([2, 5, 13, page.limit]) }),
    }
  }

  /** Checks a message to a sink, whether or not its receiver accepts it. */
  checkSent(sink: string, content: Content): void {
    if (!this.#waits.has(sink)) return
    if (content.kind === "retracted") this.#checkRetraction(sink, content.match)
    else for (const { block, hash } of content.members) this.#checkMatch(sink, { number: block, hash })
  }

  #checkMatch(recipient: string, { number, hash }: typeof Block.Type): void {
    if (this.#allowed.has(`${recipient} ${hash}`)) return
    const { chain } = this.#simulation
    const where = chain.at(number)?.hash === hash ? `at head ${chain.head.number}` : "which is orphaned"
    this.#simulation.violation(`${recipient}: got a match of the unconfirmed block ${number}, ${where}`)
  }

  #checkRetraction(recipient: string, match: string): void {
    const block = this.#blocks.get(match)
    if (this.#allowed.has(`${recipient} ${block?.hash}`) || this.#doubtful.has(match)) return
    this.#simulation.violation(`${recipient}: got a retraction from block ${block?.number}, which was never confirmed`)
  }

  /** Makes the action. Its ledger is outside the database, as that of a sink is, so a restore does not set it back. */
  readonly makeAction = () =>
    this.#simulation.constructors.make({
      name: "credit",
      on: WAITING_MONITORS.filter(({ sinks }) => sinks.includes(ACTIONS)).map(({ id }) => Match.of(id, Transfer)),
      confirmations: ACTION_WAIT,
      timeoutMs: 20_000,
      run: ({ event: { type, matchId, monitor, payload }, matches }) =>
        Effect.map(matches.state(matchId), (state) => {
          this.#simulation.log(`the action gets ${type} ${matchId.slice(0, 8)} of block ${payload.block.number}`)
          if (type === "match") this.#checkMatch(ACTIONS, payload.block)
          else this.#checkRetraction(ACTIONS, matchId)
          if (state?.canonical !== true) this.#credited.delete(matchId)
          else if (type === "match")
            this.#credited.set(matchId, { key: keyOf(monitor, payload.block.hash, payload.log.index) })
        }),
    })

  /** How the recipients differ from the confirmed chain. They may also hold canonical matches that were confirmed earlier. */
  get differences(): ReadonlyArray<string> {
    return [...this.#waits].flatMap(([recipient, waits]) => {
      const held = recipient === ACTIONS ? this.#credited : this.#simulation.receivers.get(recipient)!.held
      const keys = new Set(Array.from(held.values(), ({ key }) => key))
      const emissions = dueTo(this.#simulation, recipient).filter(([hit]) => this.hasAdded || hit!.monitor !== ADDED.id)
      const newest = this.#depths.newestConfirmed(waits.at(-1)!)
      const confirmed = emissions.filter((hits) => hits.at(-1)!.block <= newest).flat()
      const canonical = new Set(emissions.flat().map(({ key }) => key))
      return [
        ...confirmed.filter(({ key }) => !keys.has(key)).map(({ key, block }) => `lost: ${key} of block ${block}`),
        ...Array.from(keys.difference(canonical), (key) => `not canonical: ${key}`),
        ...(keys.size < held.size ? ["a payment is held under two ids"] : []),
      ].map((difference) => `${recipient}: ${difference}`)
    })
  }
}
