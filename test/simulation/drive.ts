import { Deferred, Effect, Fiber } from "effect"
import { flipBack, happen, mine } from "./chain-events.ts"
import { findLate } from "./late-finds.ts"
import { keyOfLetter, listLetters } from "./letters.ts"
import type { Life, Parts } from "./life.ts"
import { away, calm } from "./moods.ts"
import type { Random } from "../../server/devnet/simulated/random.ts"
import { editRouting } from "./routing/edits.ts"
import { edit, EDIT_KINDS } from "./rules/edits.ts"
import type { ChainEvent, Event, LetterOperation, Round } from "./schedule.ts"
import { CHANGING, monitorDefinition, NETWORK, sinkDefinition, SINKS } from "./setup.ts"
import { startLife } from "./start-life.ts"
import { becomesQuiet, hasLooked, isQuiet, unrest, comesTrue, waitWhile } from "./waits.ts"
import type { Simulation } from "./simulation.ts"

/** The secondary after all events of a block. */
const END_OF_BLOCK = 2 ** 31 - 1

/** Timeouts for events that may never happen, in real ms. */
const PATIENCE_MS = { trigger: 150, notice: 60, look: 300, change: 2_000 }

type Change = (parts: Parts) => Effect.Effect<unknown, { readonly message: string }>

/** Plays the rounds of a schedule over a simulation. */
export class Driver {
  readonly #simulation: Simulation
  readonly #random: Random
  readonly #noticeMs: number
  life!: Life
  /** The predicates that the changing monitor had. */
  readonly versions: Array<number> = [CHANGING.above!]

  constructor(simulation: Simulation, random: Random) {
    this.#simulation = simulation
    this.#random = random
    // Blocks take longer with rules, and a runtime that lags sees no reorg.
    this.#noticeMs = PATIENCE_MS.notice * (simulation.rules === null ? 1 : 10)
  }

  readonly start = Effect.gen({ self: this }, function* () {
    this.life = yield* startLife(this.#simulation)
    // It may have died while it started.
    while (this.life.isOver) {
      yield* this.life.bury
      this.life = yield* startLife(this.#simulation)
    }
  })

  readonly round = Effect.fnUntraced(function* (this: Driver, { bursts, moods, trigger, event, settles }: Round) {
    const simulation = this.#simulation
    simulation.log(`round: ${JSON.stringify({ event, trigger, bursts, settles })}`)
    simulation.moods = moods
    yield* this.#editRules()
    const fired = simulation.points.arm(trigger, (life) => this.#atOnce(event, life))
    const hasFired = () => Deferred.isDoneUnsafe(fired)
    const takesBack = ["invalidate", "retract", "rewind"].includes(trigger.point.split(":")[0]!)
    for (const [i, blocks] of bursts.entries()) {
      // Keep the latest deliveries within reach of the next reorg.
      if (hasFired() && event._tag === "Crash" && event.sinksAreAway) break
      mine(simulation, this.#random, blocks)
      if (takesBack && i === 1 && !hasFired())
        happen(simulation, this.#random, { _tag: "Reorg", depth: 3, longer: 1, same: false })
      yield* waitWhile(() => !hasFired() && simulation.committed < simulation.confirmed.number, this.#noticeMs)
    }
    yield* comesTrue(
      Effect.suspend(() => (hasFired() ? Effect.succeed(true) : isQuiet(simulation, this.life))),
      PATIENCE_MS.trigger,
    )
    if (!hasFired()) {
      simulation.points.disarm()
      simulation.log("the point was not passed")
      // The trigger may fire during a start.
      if (event._tag === "Crash" && this.#isStart(trigger.point)) yield* this.#crashAtStart(trigger)
      this.#atOnce(event, this.life)
    }
    yield* this.#carryOut(event)
    if (!settles) return
    simulation.moods = calm
    simulation.other?.catchUp()
    const isDone = yield* becomesQuiet(simulation, this.life)
    if (simulation.providers === null) return
    if (isDone) yield* findLate(simulation, this.life)
    // One node is always healthy, but sinks may need longer.
    else if (simulation.committed < simulation.confirmed.number)
      simulation.violation(
        `is not current although a node is well: ${yield* unrest(simulation, this.life)}, while ${simulation.providers.wrong}`,
      )
  })

  /** Changes routes and silences, or lists and gated monitors, while new blocks are being read. */
  readonly #editRules = Effect.fnUntraced(function* (this: Driver) {
    const [simulation, random] = [this.#simulation, this.#random]
    if (simulation.routing !== null) yield* editRouting(simulation, this)
    if (simulation.rules === null) return
    mine(simulation, random, random.between(1, 4))
    for (let left = random.between(1, 3); left > 0; left--) {
      yield* waitWhile(() => true, random.between(0, 6))
      yield* edit(simulation, this, random, random.pick(EDIT_KINDS))
    }
  })

  /** The sinks recover once the runtime has seen the new chain. Earlier matches may be orphaned by then. */
  readonly #startWithoutSinks = Effect.fnUntraced(function* (this: Driver) {
    const simulation = this.#simulation
    const { moods } = simulation
    simulation.moods = away
    yield* this.start
    yield* comesTrue(hasLooked(this.life), PATIENCE_MS.look)
    simulation.moods = moods
  })

  #isStart(point: string): boolean {
    return ["claim", "change", "begin"].includes(point.split(":")[0]!)
  }

  readonly #crashAtStart = Effect.fnUntraced(function* (this: Driver, trigger: Round["trigger"]) {
    const simulation = this.#simulation
    this.life.die()
    yield* this.life.bury
    simulation.points.arm({ ...trigger, passing: 1 }, (life) => life.die())
    yield* this.start
    yield* waitWhile(() => !this.life.isOver && simulation.committed < simulation.confirmed.number, PATIENCE_MS.trigger)
    simulation.points.disarm()
  })

  /** What happens in the step that fires the trigger. */
  #atOnce(event: Event, life: Life): void {
    if (event._tag === "Crash") life.die()
    if (event._tag === "TakeOver") life.freeze()
    if (event._tag === "Chain") {
      const [first] = event.events
      if (first?._tag === "Reorg") happen(this.#simulation, this.#random, first)
    }
  }

  readonly #carryOut = Effect.fnUntraced(function* (this: Driver, event: Event) {
    const simulation = this.#simulation
    switch (event._tag) {
      case "Chain": {
        const [first] = event.events
        yield* this.#chain(first?._tag === "Reorg" ? event.events.slice(1) : event.events)
        return
      }
      case "Crash": {
        yield* this.life.bury
        yield* this.#chain(event.meanwhile)
        if (event.sinksAreAway && event.meanwhile.some(({ _tag }) => _tag === "Reorg")) yield* this.#startWithoutSinks()
        else yield* this.start
        return
      }
      case "Stop": {
        const stopping = yield* Effect.forkChild(this.life.stop)
        yield* this.#chain(event.during)
        yield* Fiber.await(stopping)
        yield* this.#chain(event.meanwhile)
        yield* this.start
        return
      }
      case "TakeOver": {
        yield* this.#takeOver(event.meanwhile)
        return
      }
      case "Rewind": {
        yield* this.rewind(event.depth)
        return
      }
      case "Pause": {
        yield* this.change("pause", ({ resources }) => resources.pauseNetwork(NETWORK))
        yield* this.#chain(event.meanwhile)
        yield* this.#editRules()
        yield* this.change("resume", ({ resources }) => resources.resumeNetwork(NETWORK))
        return
      }
      case "PutSink": {
        const setup = SINKS.find(({ id }) => id === event.sink)!
        const version = this.#random.between(1, 1_000_000)
        yield* this.change("put the sink", ({ resources }) => resources.putSink(sinkDefinition(setup, version)))
        return
      }
      case "PauseSink": {
        yield* this.#pauseSink(event)
        return
      }
      case "Letters": {
        yield* this.#operate(event.operation)
        return
      }
      case "Monitor": {
        yield* this.#changeMonitor(event)
        return
      }
      case "StaleNode": {
        const node = simulation.providers?.staleNode ?? simulation.nodes[0]!
        node.chain = simulation.chain.fork()
        yield* this.#chain(event.events)
        yield* waitWhile(() => true, this.#random.between(0, 20))
        node.chain = simulation.chain
      }
    }
  })

  rewind(depth: number): Effect.Effect<void> {
    const simulation = this.#simulation
    return this.change("rewind", ({ resources }) =>
      Effect.gen(function* () {
        const checkpoint = (yield* resources.networks)[0]?.checkpoint?.cursor.primary ?? 0
        if (checkpoint < 2) return
        const primary = Math.max(1, checkpoint - depth)
        simulation.takenBack.rewindBegins(primary)
        yield* resources.rewindNetwork(NETWORK, { primary, secondary: END_OF_BLOCK })
      }),
    )
  }

  readonly #chain = Effect.fnUntraced(function* (this: Driver, events: ReadonlyArray<ChainEvent>) {
    const simulation = this.#simulation
    for (const event of events) {
      const fork = happen(simulation, this.#random, event)
      if (fork === null) continue
      const hash = simulation.confirmed.hash
      if (event._tag === "Flip" && event.isSeen) yield* comesTrue(this.#hasSeen(hash), this.#noticeMs)
      flipBack(simulation, this.#random, fork)
    }
  })

  /** Whether the block is stored. */
  #hasSeen(hash: string): Effect.Effect<boolean> {
    const { storage, isOver } = this.life
    if (storage === null || isOver) return Effect.succeed(true)
    return storage.anchors(NETWORK, Number.MAX_SAFE_INTEGER, 1).pipe(
      Effect.map(([newest]) => newest?.hash === hash),
      Effect.orElseSucceed(() => true),
    )
  }

  readonly #takeOver = Effect.fnUntraced(function* (this: Driver, meanwhile: ReadonlyArray<ChainEvent>) {
    const simulation = this.#simulation
    const old = this.life
    yield* this.start
    const { life } = this
    yield* waitWhile(() => simulation.owner !== life && !life.isOver, PATIENCE_MS.change)
    yield* this.#chain(meanwhile)
    yield* comesTrue(isQuiet(simulation, life), this.#random.between(0, 100))
    old.thaw()
    yield* comesTrue(this.#standsBy(old), this.#random.between(0, 100))
    if (this.#random.chance(0.5)) yield* old.stop
    else {
      old.die()
      yield* old.bury
    }
  })

  #standsBy(life: Life): Effect.Effect<boolean> {
    if (life.parts === null) return Effect.succeed(true)
    return life.parts.resources.networks.pipe(
      Effect.map(([network]) => network?.state === "STANDBY"),
      Effect.orElseSucceed(() => true),
    )
  }

  readonly #pauseSink = Effect.fnUntraced(function* (this: Driver, event: Event & { readonly _tag: "PauseSink" }) {
    const simulation = this.#simulation
    const { sink, isGone, meanwhile } = event
    const receiver = simulation.receivers.get(sink)!
    // Deliveries to a paused sink become dead letters, unless its buffer is durable.
    if (receiver.setup.holdsCheckpoint) receiver.missedRetraction = true
    if (isGone) simulation.gone.add(sink)
    else yield* this.change("pause the sink", ({ resources }) => resources.pauseSink(sink))
    mine(simulation, this.#random, this.#random.between(1, 6))
    yield* waitWhile(() => simulation.committed < simulation.confirmed.number, this.#noticeMs)
    yield* this.#chain(meanwhile)
    simulation.gone.delete(sink)
    // This takes effect at once in memory, and is stored a little later.
    yield* this.change("resume the sink", ({ resources }) => resources.resumeSink(sink))
  })

  /** Handles dead letters as an operator would. The final checks verify the result. */
  readonly #operate = Effect.fnUntraced(function* (this: Driver, operation: LetterOperation) {
    const simulation = this.#simulation
    const { life } = this
    if (life.parts === null || life.isOver) return
    const { letters } = life.parts
    const listed = yield* listLetters(simulation, life)
    const letter = listed.length === 0 ? null : this.#random.pick(listed)
    const sink = letter?.sink ?? SINKS[0]!.id
    simulation.log(
      `${operation}: ${listed.length} letters, ${letter?.sink} ${letter?.kind} ${letter?.matchId.slice(0, 8)}`,
    )
    if (letter === null) return
    if (operation === "discard" && letter.kind === "match") {
      simulation.discarded.add(`${letter.sink} ${keyOfLetter(letter)}`)
    }
    const work: Effect.Effect<unknown, unknown> = {
      replay: letters.replay(letter.id),
      replayAll: letters.replayAll({ network: NETWORK }, 1000),
      discard: letter.kind === "match" ? letters.discard(letter.id) : Effect.void,
      offerRetractions: letters.offerRetractions(NETWORK, sink),
    }[operation]
    // Not waited for: other things happen meanwhile.
    yield* Effect.forkDetach(
      Effect.raceFirst(
        Effect.exit(work).pipe(
          Effect.flatMap((exit) => Effect.sync(() => simulation.log(`${operation}: ${JSON.stringify(exit)}`))),
        ),
        life.died,
      ),
    )
  })

  readonly #changeMonitor = Effect.fnUntraced(function* (this: Driver, event: Event & { readonly _tag: "Monitor" }) {
    const setup = { ...CHANGING, above: event.change === "edit" ? event.above : this.versions.at(-1)! }
    this.versions.push(setup.above)
    if (event.change === "disable") {
      yield* this.change("disable the monitor", ({ resources }) =>
        resources.putMonitor(monitorDefinition(setup, false)),
      )
    }
    if (event.change === "delete") {
      // Wait for an empty backlog: the oracle cannot know which deliveries a deletion discards.
      yield* this.#tryTo(({ resources }) =>
        Effect.catchTag(resources.deleteMonitor(setup.id), "NotFound", () => Effect.void),
      )
    }
    if (event.change !== "edit") {
      mine(this.#simulation, this.#random, this.#random.between(1, 5))
      yield* waitWhile(() => this.#simulation.committed < this.#simulation.confirmed.number, this.#noticeMs)
    }
    yield* this.change("put the monitor", ({ resources }) => resources.putMonitor(monitorDefinition(setup)))
  })

  /** Retries a change through the runtime's API until it is accepted. */
  readonly change = Effect.fnUntraced(function* (this: Driver, what: string, make: Change) {
    const refusal = yield* this.#tryTo(make)
    if (refusal === null) this.#simulation.log(`done: ${what}`)
    else this.#simulation.violation(`could not ${what}: ${refusal}`)
  })

  /** Returns the last refusal, or null if the change succeeded or the runtime ended. */
  readonly #tryTo = Effect.fnUntraced(function* (this: Driver, make: Change) {
    let refusal: string | null = null
    const tried = Effect.suspend(() => {
      const { parts, isOver, died } = this.life
      if (parts === null || isOver) return Effect.succeed(true)
      return make(parts).pipe(
        Effect.as(true),
        Effect.catch((error) => {
          refusal = error.message
          return Effect.succeed(false)
        }),
        Effect.raceFirst(Effect.as(died, true)),
      )
    })
    return (yield* comesTrue(tried, PATIENCE_MS.change)) ? null : refusal
  })
}
