import { Effect } from "effect"
import { oncePerObject } from "../../../../../core/plugin/index.ts"
import { wrappedCoinOf } from "../../chains/major-tokens.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { readState } from "../../reading/state/reader.ts"
import { COIN, type Holding, holdingOf, keyOf } from "../../routing/holdings.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import type { Header } from "../../wire/header.ts"
import { tokenTransfers } from "../../wire/logged-transfers.ts"
import { addressTopic, TRANSFER_TOPIC } from "../../wire/token-transfer.ts"
import type { Transaction } from "../../wire/transactions.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import type { Fork } from "../fork.ts"
import { decodeSample, type MemberAnswers, sampleKey } from "../sample.ts"
import type { Span } from "../step.ts"
import { coinOutflows, logsIn, type Outflow, totalOf } from "../causes/outflows.ts"
import { SAFE_RECEIVED_TOPIC } from "../../wire/payments.ts"
import { DEPOSIT, paymentIn, WITHDRAWAL } from "../causes/payment-logs.ts"

/* The holdings of a watch's wallets, and what went in and out of them between two samples. */

/** A holding of one of the watch's wallets, with the id of the monitor that watches it. */
interface WalletHolding extends Holding {
  readonly monitor: string
}

type Ends = Pick<Span, "before" | "after">

/** A transfer, with the key of the holding that got it. */
export interface Payment extends Pick<Outflow, "to" | "value"> {
  readonly into: string
}

/** The routes that watch a holding. Each deferred sample needs them, and a large watch has thousands of other routes. */
const holdingsIn = oncePerObject((routes: ReadonlyArray<StateRoute>) =>
  routes.flatMap((route) => {
    const holding = holdingOf(route)
    return holding === null ? [] : [{ route, holding: { ...holding, monitor: route.id } }]
  }),
)

/** The watched holdings of one asset in the wallets of one watch. The coin and its wrapped form are one asset. */
export class WatchWallets {
  readonly #chain: Chain
  readonly #fork: Fork
  readonly #wrapped: string | undefined
  readonly #all = new Map<string, WalletHolding>()
  /** The keys of the holdings that grew between two blocks, by the hashes of these blocks. */
  readonly #gained = new Map<string, ReadonlyArray<string>>()

  private constructor(chain: Chain, fork: Fork, wrapped: string | undefined) {
    this.#chain = chain
    this.#fork = fork
    this.#wrapped = wrapped
  }

  /** Returns a function that gives a watch's wallets for an asset. They are those of the time when it was first asked. */
  static among(chain: Chain, fork: Fork, routes: ReadonlyArray<StateRoute>) {
    const wrapped = wrappedCoinOf(chain.chainId)
    const groups = new Map<string, WatchWallets>()
    return (watch: string | undefined, asset: string): WatchWallets => {
      const forms = wrapped !== undefined && (asset === COIN || asset === wrapped) ? [COIN, wrapped] : [asset]
      const key = `${watch} ${forms[0]}`
      if (groups.has(key)) return groups.get(key)!
      const wallets = new WatchWallets(chain, fork, wrapped)
      for (const { route, holding } of holdingsIn(routes)) {
        const custody = forms.includes(holding.asset) ? route.custody?.() : undefined
        if (custody?.isKeeper && custody.watch === watch) wallets.#all.set(keyOf(holding), holding)
      }
      groups.set(key, wallets)
      return wallets
    }
  }

  has(key: string): boolean {
    return this.#all.has(key)
  }

  /** The ids of the monitors that watch these holdings. */
  get monitors(): ReadonlyArray<string> {
    return Array.from(this.#all.values(), ({ monitor }) => monitor)
  }

  /** Whether a holding is among these, and is not the only one. */
  isOneOfSeveral(own: Holding): boolean {
    return this.#all.size > 1 && this.has(keyOf(own))
  }

  /**
   * Whether a holding other than `own` has grown between two samples. The monitors' stored samples usually answer this
   * without a call.
   */
  readonly hasAnotherGained = Effect.fnUntraced(function* (this: WatchWallets, own: Holding, { before, after }: Ends) {
    if (this.#all.size === Number(this.has(keyOf(own)))) return false
    const blocks = before.block.hash + after.block.hash
    if (!this.#gained.has(blocks)) {
      const all = [...this.#all.values()]
      const then = yield* this.#balances(all, before)
      const now = yield* this.#balances(all, after)
      const gained = all.filter((_, i) => then[i] !== null && now[i] !== null && now[i]! > then[i]!)
      this.#gained.set(blocks, gained.map(keyOf))
    }
    return this.#gained.get(blocks)!.some((key) => key !== keyOf(own))
  })

  /** Returns the payments that a holding made between two samples, or null if the nodes can no longer tell. */
  readonly sentBy = Effect.fnUntraced(function* (this: WatchWallets, { asset, holder, request }: Holding, ends: Ends) {
    const span = { before: ends.before, after: ends.after, request, holder }
    const sent = yield* asset === COIN
      ? coinOutflows(this.#chain, this.#fork, span, (header, all) => this.#loggedPayments(span, header, all))
      : Effect.map(this.#transfers(span, "from"), (all) => all.filter(({ to }) => to !== holder))
    const into = (to: string) => {
      if (asset === COIN && to === this.#wrapped) return keyOf({ asset: to, holder })
      return keyOf(asset === this.#wrapped && to === ZERO_ADDRESS ? { asset: COIN, holder } : { asset, holder: to })
    }
    return sent && sent.map(({ to, value }): Payment => ({ to, value, into: into(to) }))
  })

  /**
   * Returns what a wallet gained and sent between two samples, and the least that it received. Fails if any of that
   * cannot be read.
   */
  readonly turnoverOf = Effect.fnUntraced(function* (this: WatchWallets, key: string, ends: Ends) {
    const wallet = this.#all.get(key)!
    const { asset, holder, request } = wallet
    const balances: Array<bigint> = []
    for (const reading of [ends.before, ends.after]) {
      const [balance = null] = yield* this.#balances([wallet], reading)
      if (balance === null) return yield* unknown(`the balance of ${holder}`)
      balances.push(balance)
      // A node may have dropped this state by the next sample.
      if (!(request.key in reading.answers))
        reading.answers[request.key] = `0x${balance.toString(16).padStart(64, "0")}`
      if (asset === COIN) yield* this.#noteNonce(holder, reading)
    }
    const sent = yield* this.sentBy(wallet, ends)
    if (sent === null) return yield* unknown(`the payments of ${holder}`)
    const gain = balances[1]! - balances[0]!
    const isIdle = gain === 0n && sent.length === 0
    const span = { before: ends.before, after: ends.after, request, holder }
    return { gain, sent, received: isIdle ? 0n : totalOf(yield* this.#received(asset, span)) }
  })

  readonly #noteNonce = Effect.fnUntraced(function* (
    this: WatchWallets,
    holder: string,
    { block, answers }: MemberAnswers,
  ) {
    const nonce = stateRequest("nonce", holder, "")
    const answer = answers[nonce.key] ?? (yield* readState(this.#chain.nodes, block, [nonce])).answers.get(nonce.key)
    if (answer !== undefined) answers[nonce.key] = answer
  })

  /**
   * Returns the balances of holdings at a reading's block, from stored samples where possible. A balance that cannot be
   * read is null.
   */
  readonly #balances = Effect.fnUntraced(function* (
    this: WatchWallets,
    wallets: ReadonlyArray<WalletHolding>,
    { block, answers }: MemberAnswers,
  ) {
    const keys = wallets.map(({ monitor }) => sampleKey(monitor))
    const known = new Map(Object.entries(answers))
    for (const row of yield* this.#chain.answers.get(keys, block.number, block.number))
      for (const reading of decodeSample(row).members.values())
        for (const [key, answer] of reading.block.hash === block.hash ? Object.entries(reading.answers) : [])
          if (answer !== null) known.set(key, answer)
    const missing = wallets.map(({ request }) => request).filter(({ key }) => known.get(key) == null)
    const read = yield* readState(this.#chain.nodes, block, missing)
    return wallets.map(({ request: { key } }) => {
      const word = (known.get(key) ?? read.answers.get(key) ?? "0x").slice(0, 66)
      return word === "0x" ? null : BigInt(word)
    })
  })

  #received(asset: string, span: Span): Reading<ReadonlyArray<{ readonly value: bigint }>> {
    if (asset !== COIN)
      return Effect.map(this.#transfers(span, "to"), (all) => all.filter(({ from }) => from !== span.holder))
    return Effect.map(logsIn(this.#chain, span, [[SAFE_RECEIVED_TOPIC]]), (logs) => logs.flatMap(paymentIn))
  }

  /**
   * Returns the token transfers from or to a holder. Wrapping and unwrapping count as transfers from and to the zero
   * address.
   */
  readonly #transfers = Effect.fnUntraced(function* (this: WatchWallets, span: Span, side: "from" | "to") {
    const holder = [addressTopic(span.holder!)]
    const isWrapped = span.request.address.toLowerCase() === this.#wrapped
    const logs =
      side === "from"
        ? yield* logsIn(this.#chain, span, [[TRANSFER_TOPIC, ...(isWrapped ? [WITHDRAWAL] : [])], holder])
        : [
            ...(yield* logsIn(this.#chain, span, [[TRANSFER_TOPIC], null, holder])),
            ...(isWrapped ? yield* logsIn(this.#chain, span, [[DEPOSIT], holder]) : []),
          ]
    const { transfers } = tokenTransfers(logs)
    // Some wrappers log a `Transfer` beside each `Deposit` or `Withdrawal`, and the two must count once.
    const hasOwnEvents = transfers.some(({ isWrapping }) => isWrapping)
    return transfers.filter(
      ({ from, to, isWrapping }) => isWrapping || !hasOwnEvents || ![from, to].includes(ZERO_ADDRESS),
    )
  })

  /**
   * Returns what a contract paid to the watch's wallets in a block that has no trace. Safes and the wrapped coin log
   * who has paid them.
   */
  readonly #loggedPayments = Effect.fnUntraced(function* (
    this: WatchWallets,
    span: Span,
    header: Header,
    all: ReadonlyArray<Transaction>,
  ) {
    const payees = [...this.#all.values()].map(({ asset, holder }) => (asset === COIN ? holder : asset))
    const ends = { before: { block: { number: header.number - 1 } }, after: { block: header } }
    const topics = [[SAFE_RECEIVED_TOPIC, DEPOSIT], [addressTopic(span.holder!)]]
    const logs = yield* logsIn(this.#chain, { ...ends, request: span.request }, topics, [...new Set(payees)])
    // Under EIP-7702, the holder also sends transactions, whose payments are known already.
    const isDirectly = ({ to, transaction }: Outflow) =>
      all.some((one) => one.hash === transaction && one.from === span.holder && one.to === to)
    return logs.flatMap(paymentIn).filter((one) => !isDirectly(one))
  })
}

const unknown = (what: string) => new RpcFailure({ kind: "missing", reason: `no node gave ${what}` })
