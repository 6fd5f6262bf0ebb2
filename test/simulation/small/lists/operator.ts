/* An operator who decides on the payments that are set aside, by whim, and who also runs the commands that must send none. */
import { Effect } from "effect"
import { type DeadLetter, DeadLetters, faults, type Match } from "../../../../core/index.ts"
import type { PaymentEvent } from "../oracle.ts"
import type { Letter, View } from "./oracle.ts"
import { NETWORK } from "./program.ts"
import type { Stage } from "./stage.ts"

const MOST = 1000

const allLetters = DeadLetters.use(({ list }) => list({ network: NETWORK, first: MOST, after: null })).pipe(
  Effect.map(({ items }) => items.map(({ node }) => node)),
)

const isWaiting = ({ setAside, ended }: DeadLetter): boolean => setAside !== undefined && !ended

export class Operator {
  readonly #stage: Stage
  /** The list for which each payment was sent, by its id. The operator repeats that if a restore forgets it. */
  readonly #sent = new Map<string, string>()
  /** The ids of the payments that were discarded and never sent. */
  readonly #discarded = new Set<string>()

  constructor(stage: Stage) {
    this.#stage = stage
  }

  /** Reads the payments that are set aside, and has the oracle judge each. */
  async look(): Promise<ReadonlyArray<Letter>> {
    return this.#waitingAmong(await this.#stage.program.ask(allLetters))
  }

  /** Reads all that the oracle needs for its verdict, and reports payments that wait without a fault. */
  async view(): Promise<View & { readonly unannounced: ReadonlyArray<string> }> {
    const { program } = this.#stage
    const [all, found] = await program.ask(Effect.all([allLetters, faults]))
    const letters = this.#waitingAmong(all)
    const codes = new Set(letters.map(({ code }) => code))
    return {
      credits: program.credits,
      letters,
      notices: all.filter((letter) => !isWaiting(letter)).map(({ reason }) => reason),
      unannounced: [...codes].filter((code) => !found.some((fault) => fault.code === code || fault.cause === code)),
    }
  }

  /** "Replay all", which must leave every payment that is set aside where it is. */
  async replayAll(): Promise<void> {
    const { setup, program } = this.#stage
    const letters = await this.look()
    if (letters.length === 0) return
    setup.reach("lists: replay all, while payments are set aside")
    const { ledger, monitor } = setup.random.pick(letters)
    const selection = setup.random.pick([{}, { network: NETWORK }, { sink: ledger.id }, { monitor }])
    await program.ask(DeadLetters.use(({ replayAll }) => replayAll(selection, MOST)))
  }

  /** Sends or discards one payment. Returns whether any was waiting. */
  async decide(): Promise<boolean> {
    const stage = this.#stage
    const { random } = stage.setup
    await stage.untilIdle()
    const letters = await this.look()
    if (letters.length === 0) return false
    const letter = random.pick(letters)
    if (random.chance(0.15)) await this.#sendByRecipient(letter, letters)
    else await this.#decideOn(letter, (command) => stage.insist(command))
    // The same ledgers can have further letters of a payment, as from a monitor's former id.
    await this.#repeat()
    return true
  }

  /** Decides on every payment that waits. */
  async decideAll(): Promise<void> {
    for (let letters = await this.look(); letters.length > 0; letters = await this.look())
      for (const [one, ...others] of Map.groupBy(letters, ({ paymentId }) => paymentId).values())
        await this.#decideOn(this.#stage.setup.random.pick([one!, ...others]), (call) => this.#stage.program.ask(call))
  }

  /** Repeats the decisions that a restore has forgotten. */
  async repeatDecisions(): Promise<void> {
    await this.#stage.untilIdle()
    if (await this.#repeat()) this.#stage.setup.reach("lists: a decision that a restore has forgotten")
  }

  /** Returns whether any payment that waits was decided before. */
  async #repeat(): Promise<boolean> {
    const decided = (await this.look()).filter(
      ({ paymentId, ledger }) => this.#discarded.has(paymentId) || this.#sent.get(paymentId) === ledger.list,
    )
    for (const [letter] of Map.groupBy(decided, ({ paymentId, monitor }) => `${paymentId} ${monitor}`).values()) {
      if (!(await this.look()).some(({ id }) => id === letter!.id)) continue
      await this.#decideOn(letter!, (call) => this.#stage.program.ask(call))
    }
    return decided.length > 0
  }

  /** An earlier decision on the same payment stands. */
  async #decideOn(letter: Letter, run: (call: Effect.Effect<unknown, unknown, DeadLetters>) => Promise<unknown>) {
    const { oracle, setup } = this.#stage
    const { random, log, reach } = setup
    const { id, paymentId, monitor, ledger, code, event } = letter
    const earlier = this.#sent.get(paymentId)
    const sends =
      earlier === undefined ? !this.#discarded.has(paymentId) && random.chance(0.6) : earlier === ledger.list
    log(`the operator ${sends ? "sends" : "discards"} ${event.payment!.amount} of ${monitor}`)
    reach(`lists: ${code} is ${sends ? "sent" : "discarded"}`)
    if (sends) this.#noteSent(letter)
    const isByLetter = !sends || random.chance(0.6)
    const call = Effect.gen(function* () {
      const letters = yield* DeadLetters
      // A call that a kill has left unanswered may have been carried out.
      if (!(yield* allLetters).some((one) => one.id === id)) return
      if (!isByLetter) yield* letters.replayAll({ network: NETWORK, monitor }, MOST, null, { paymentId })
      else yield* sends ? letters.replay(id) : letters.discard(id)
    })
    await run(call)
    if (sends) return
    oracle.noteDiscarded(letter)
    if (earlier === undefined) this.#discarded.add(paymentId)
  }

  /** The runtime must refuse this if the address is listed again, because it may have a new owner. */
  async #sendByRecipient({ event, monitor }: Letter, letters: ReadonlyArray<Letter>): Promise<void> {
    const { setup, program, history, oracle } = this.#stage
    const recipient = event.payment!.to
    const named = letters.filter((one) => one.monitor === monitor && one.event.payment!.to === recipient)
    if (named.some(({ paymentId }) => this.#sent.has(paymentId) || this.#discarded.has(paymentId))) return
    setup.log(`the operator sends the payments of ${monitor} to customer ${oracle.minedOf(event).customer}`)
    const undo = named.map((letter) => oracle.noteSent(letter))
    await program.ask(DeadLetters.use(({ replayAll }) => replayAll({ monitor }, MOST, null, { recipient })))
    const left = await this.look()
    for (const takeBack of undo.toReversed()) takeBack()
    for (const letter of named) {
      const isListed = history.isListed(oracle.minedOf(letter.event).customer, letter.ledger.list)
      const isLeft = left.some(({ id }) => id === letter.id)
      if (!isLeft) this.#noteSent(letter)
      if (letter.code !== "former_recipient") continue
      setup.reach(`lists: a replay by a recipient that is ${isListed ? "listed again" : "not listed"}`)
      if (isListed && !isLeft)
        setup.report(`${letter.event.payment!.amount} is sent, although its address is listed again`)
    }
  }

  #noteSent(letter: Letter): void {
    this.#stage.oracle.noteSent(letter)
    this.#sent.set(letter.paymentId, letter.ledger.list)
  }

  #waitingAmong(all: ReadonlyArray<DeadLetter>): ReadonlyArray<Letter> {
    const { oracle, setup } = this.#stage
    const letters = all.filter(isWaiting).map(({ id, sink, monitor, setAside, payload }) => {
      const { event } = JSON.parse(payload!) as Match<PaymentEvent>
      return { id, ledger: setup.ledgers.find((one) => one.id === sink)!, monitor, event, ...setAside! }
    })
    // Another monitor's letter can be the reason for this code, whichever of the two is listed first.
    const isUnsure = ({ code }: Letter) => Number(code === "list_change_unsure")
    for (const letter of letters.toSorted((a, b) => isUnsure(a) - isUnsure(b))) oracle.checkLetter(letter)
    return letters
  }
}
