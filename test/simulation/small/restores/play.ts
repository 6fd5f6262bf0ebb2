/*
 * Customers deposit and withdraw (public.ts) at the service of the guides (program.ts). The runtime's database, the books
 * or both go back in time, and an operator follows the printed steps (operator.ts). Meanwhile customers keep asking for
 * their money, and a colleague restarts the service, retries what is parked, or releases too early.
 *
 * Nothing may be paid twice or before the release, no account may be overdrawn, and the books must end exact (oracle.ts).
 * Kills, deploys, clean stops and failovers that lose nothing must start no hold.
 *
 * It plays on SQLite in the deterministic world (site.ts), and on a PostgreSQL cluster in real time (cluster.ts).
 */
import { setTimeout as sleep } from "node:timers/promises"
import { Effect } from "effect"
import type { HoldCause } from "../../../../core/index.ts"
import type { Random } from "../../../../server/devnet/simulated/random.ts"
import type { Chain, StartChain } from "../chains/chain.ts"
import { type Bank, startBank } from "../exchange/bank.ts"
import { type Scene, STEP_MS, type Steps } from "../scene.ts"
import { insert, isUrl, TABLES } from "./books.ts"
import { clusterSite } from "./cluster.ts"
import { Operator } from "./operator.ts"
import { ACCOUNTS, RestoreOracle } from "./oracle.ts"
import type { Request } from "./program.ts"
import { Public } from "./public.ts"
import { Service } from "./service.ts"
import { type PutBack, type Site, sqliteSite } from "./site.ts"

const MINUTE_MS = 60_000

/** How long the bank remembers a key. */
const DAY_MS = 86_400_000

export interface Setup extends Pick<Scene, "log" | "reach" | "report"> {
  readonly random: Random
  readonly chain: Chain
  readonly confirmations: number
  readonly bank: Bank
  readonly site: Site
  readonly service: Service
  readonly people: Public
  readonly oracle: RestoreOracle
}

/** How each database goes back. A backup of an SQLite file includes the books that are in it. */
interface Disaster {
  readonly runtime?: "backup" | "copy"
  readonly books?: "copy" | "with the runtime"
}

const DISASTERS = {
  "a backup of the runtime": { runtime: "backup" },
  "a copy of the runtime": { runtime: "copy" },
  "a backup with the books": { runtime: "backup", books: "with the runtime" },
  "a copy of the one database": { runtime: "copy", books: "with the runtime" },
  "a copy of the event store": { books: "copy" },
  "a backup, and a copy of the event store": { runtime: "backup", books: "copy" },
  "copies of both databases": { runtime: "copy", books: "copy" },
} satisfies Record<string, Disaster>

class Play {
  readonly #setup: Setup
  readonly #operator: Operator
  /** Whether time is real, so that no outage can last for minutes. */
  readonly #isCluster: boolean

  constructor(setup: Setup) {
    this.#setup = setup
    this.#operator = new Operator(setup, () => this.#interfere())
    this.#isCluster = isUrl(setup.site.runtime)
  }

  /** `turn` chooses the first loss, so that seeds in a row play each. */
  async run(turn: number): Promise<void> {
    const { chain, site, service, people, random } = this.#setup
    await site.books.execute([
      ...TABLES,
      ...ACCOUNTS.flatMap((id) => [insert("account", id, 0, 1), people.entryOf(id)]),
    ])
    await people.mineEmpty()
    await people.deposit()
    try {
      await service.start()
      // The simulated Solana counts as a local chain.
      if (chain.plugin.name !== "solana-rpc") await this.#untilHeld("new_database")
      await this.#operator.endHold()
      const losses = Object.entries(this.#losses())
      const further = !this.#isCluster && random.chance(0.15) ? [random.pick(losses)] : []
      for (const [name, loss] of [losses[turn % losses.length]!, ...further]) {
        await this.#disturb()
        this.#setup.reach(name)
        await loss()
        await this.#work()
        await this.#check()
      }
    } finally {
      await service.end("kill")
    }
  }

  #pause(): Promise<void> {
    const { random } = this.#setup
    return sleep(random.between(0, random.pick([20, STEP_MS])))
  }

  /** Ordinary business, which ends with withdrawals on their way. */
  async #work(): Promise<void> {
    const { people, random } = this.#setup
    if (random.chance(0.7)) await people.getAddress()
    for (let left = random.pick([1, 2]); left > 0; left--) {
      await people.deposit()
      if (random.chance(0.15)) await people.fork()
      await sleep(random.between(0, STEP_MS))
      await people.withdraw()
      await this.#pause()
    }
  }

  /** Waits until all is done, and compares the books with the chain and the bank. */
  async #check(): Promise<void> {
    const { site, service, people, oracle, report } = this.#setup
    await this.#operator.catchUp({ cancelsPayouts: false })
    for (const { action, state } of await service.ask("unfinished")) report(`a delivery of ${action} stays ${state}`)
    for (const wrong of oracle.differences(people.onChain, await site.books.read())) report(wrong)
    await this.#expectNoHold()
  }

  async #expectNoHold(): Promise<void> {
    const hold = await this.#setup.service.ask("hold")
    if (hold !== null) throw new Error(`needless: ${hold.text}`)
  }

  /** Waits for a hold. Only a network's owner finds that of a new database, and only a commit finds lost ones. */
  async #untilHeld(cause: HoldCause): Promise<void> {
    const { service, report } = this.#setup
    let hold = await service.ask("hold")
    for (let left = 30; hold === null && left > 0; left--) hold = await sleep(STEP_MS).then(() => service.ask("hold"))
    if (hold?.cause !== cause) report(`the hold is ${hold?.cause ?? "missing"}, instead of ${cause}`)
  }

  /** Does something that loses nothing, in the middle of withdrawals. */
  async #disturb(): Promise<void> {
    const { site, service, people, random, reach } = this.#setup
    const downFor = async (how: "stop" | "kill", ms: number) => {
      await service.end(how)
      await sleep(this.#isCluster ? 0 : ms)
      await service.start()
    }
    const harmless: Steps = {
      "a kill of under 15 minutes": () => downFor("kill", random.pick([0, MINUTE_MS, 14 * MINUTE_MS])),
      "a clean stop": () => downFor("stop", random.pick([0, 16 * MINUTE_MS, DAY_MS])),
      "a rolling deploy": () => service.roll(() => this.#work()),
      ...(site.replicate && {
        "a failover that loses nothing": async () => {
          const promote = await site.replicate!(false)
          await this.#work()
          await promote()
        },
      }),
    }
    for (const [name, step] of random.shuffle(Object.entries(harmless)).slice(0, this.#isCluster ? 2 : 1)) {
      await this.#work()
      reach(name)
      await step()
      await people.withdraw()
      await this.#expectNoHold()
    }
  }

  #losses(): Steps {
    const { site } = this.#setup
    const isPossible = ({ runtime, books }: Disaster) => {
      if (site.books.place !== site.runtime) return books !== "with the runtime"
      return (
        books === undefined || (books === "with the runtime" && (runtime === "copy" || site.loseBoth !== undefined))
      )
    }
    const disasters = Object.entries<Disaster>(DISASTERS).filter(([, disaster]) => isPossible(disaster))
    return {
      ...Object.fromEntries(disasters.map(([name, disaster]) => [name, () => this.#goBack(disaster)])),
      ...(this.#isCluster
        ? { "a failover that loses commits": () => this.#loseCommits() }
        : { "a kill of over 15 minutes": () => this.#crashForLong() }),
    }
  }

  /** Kills the service, and lets the bank finish what it has got. */
  async #crash(downMs: number): Promise<void> {
    const { service, people, bank, oracle, random } = this.#setup
    await service.end("kill")
    do await sleep(100)
    while (bank.inProgress > 0)
    oracle.isInDoubt = true
    await people.deposit()
    if (random.chance(0.3)) await people.fork()
    await sleep(this.#isCluster ? 0 : downMs)
  }

  async #crashForLong(): Promise<void> {
    const { service, people, oracle, random } = this.#setup
    await this.#crash(random.pick([16 * MINUTE_MS, DAY_MS]))
    this.#operator.noteLoss({ isCopy: false, booksAt: null, at: Date.now() })
    await service.start()
    await this.#untilHeld("left_open")
    await people.withdraw()
    await sleep(STEP_MS)
    oracle.isInDoubt = false
    await this.#operator.endHold()
  }

  async #loseCommits(): Promise<void> {
    const { site, people, bank, oracle } = this.#setup
    const booksAt = Date.now()
    const promote = await site.replicate!(true)
    await this.#work()
    await this.#work()
    await promote()
    do await sleep(100)
    while (bank.inProgress > 0)
    oracle.isInDoubt = true
    oracle.accepted.clear()
    this.#operator.noteLoss({ isCopy: false, booksAt, at: Date.now() })
    await people.deposit()
    await this.#untilHeld("commits_lost")
    await this.#operator.endHold()
  }

  async #goBack({ runtime, books }: Disaster): Promise<void> {
    const { site, service, people, oracle, random, reach } = this.#setup
    const operator = this.#operator
    let booksAt: number | null = null
    const noteBooks = () => (booksAt = Date.now())
    const saveRuntime = async (): Promise<PutBack> => {
      const hasBooks = books === "with the runtime"
      if (hasBooks) noteBooks()
      if (runtime === "copy") return site.copy(hasBooks ? "books" : "runtime")
      const file = await operator.backUp()
      return () => (hasBooks ? site.loseBoth!() : site.loseRuntime()).then(() => operator.restore(file, "auto"))
    }
    const saveBooks = () => (noteBooks(), site.copy("books"))

    // Two databases are never saved at the same moment.
    const putBacks: Array<PutBack> = []
    for (const save of random.shuffle([...(runtime ? [saveRuntime] : []), ...(books === "copy" ? [saveBooks] : [])])) {
      await this.#work()
      putBacks.push(await save())
    }
    await this.#work()

    // Nothing notices a file that is young, so the manual's rule against starting on a copy must do.
    const isYoung = runtime === "copy" && !this.#isCluster && random.chance(0.2)
    const isUnnoticed = runtime === undefined && !this.#isCluster
    const at = Date.now()
    await this.#crash(isYoung || isUnnoticed ? MINUTE_MS : random.pick([16 * MINUTE_MS, DAY_MS]))
    oracle.accepted.clear()
    operator.noteLoss({ isCopy: runtime === "copy", booksAt, at })
    for (const putBack of putBacks) await putBack()
    if (isUnnoticed) return operator.followManual()
    if (isYoung) {
      reach("a young copy, which the operator does not start")
      await operator.startGeneration()
    }
    await service.start()
    await people.withdraw()
    const ofCopy = this.#isCluster ? "tables_replaced" : "left_open"
    await this.#untilHeld(
      runtime === undefined ? "event_store_replaced" : runtime === "copy" && !isYoung ? ofCopy : "restored",
    )
    await operator.endHold()
  }

  /** What others do while the operator works. None of it may get past the hold. */
  async #interfere(): Promise<void> {
    const { service, people, oracle, random, reach } = this.#setup
    if (!oracle.isInDoubt) return
    if (random.chance(0.6)) await people.withdraw()
    if (random.chance(0.3)) await people.deposit()
    const mischief: Steps = {
      "a restart during a hold": () =>
        service.end(random.pick(["stop", "kill"] as const), 1).then(() => service.start()),
      "a bulk retry during a hold": () =>
        service.ask("retryParked", random.pick([{ code: "held" }, { action: "pay" }])),
      "an early release": () => this.#releaseEarly(),
    }
    for (const [name, step] of Object.entries(mischief)) {
      if (!random.chance(name.includes("restart") ? 0.06 : 0.2)) continue
      reach(name)
      await step()
    }
    await this.#pause()
  }

  /** Tries a plain release, if the runtime can know that it is too early. */
  async #releaseEarly(): Promise<void> {
    const { service, reach, report } = this.#setup
    const hold = await service.ask("hold")
    if (hold === null) return
    const isUndecided = (await service.ask("unfinished")).some(
      ({ code }) => code === "restored" || code === "records_lost",
    )
    const hasGoneBack = hold.cause === "restored" || hold.cause === "commits_lost"
    const why = !hasGoneBack ? "of a copy" : hold.networks.length > 0 ? "before the rescan" : "with parked deliveries"
    if (why === "with parked deliveries" && !isUndecided) return
    reach(`an early release ${why}`)
    if ((await service.ask("release", {})) === null) report(`a release ${why} is accepted`)
  }
}

export const playRestores = Effect.fnUntraced(function* (
  scene: Pick<Scene, "seed" | "randomFor" | "log" | "reach" | "report">,
  startChain: StartChain,
  isCluster: boolean,
) {
  const { seed, log, report } = scene
  const random = scene.randomFor("restores")
  const chain = yield* startChain(scene.randomFor("chain"), 1, true)
  const confirmations = chain.isFinal ? 0 : random.pick([0, 0, 2])
  const hasOwnStore = seed % 2 === 0
  log(`restores on ${chain.plugin.name}: ${JSON.stringify({ confirmations, hasOwnStore })}`)
  const oracle = new RestoreOracle()
  const bank = yield* startBank(scene, { demandsUuids: false, keyLastsMs: DAY_MS }, (order) => {
    for (const wrong of oracle.pay(order as Request)) report(wrong)
  })
  const site: Site = yield* isCluster ? clusterSite(hasOwnStore, log) : sqliteSite(hasOwnStore, chain.plugin, log)
  const wait = chain.isFinal ? {} : { confirmations }
  const config = { ...chain.config, ...wait, urls: chain.urls, start: 1, poll_interval_ms: STEP_MS }
  const service: Service = new Service(site, scene.randomFor("load balancer"), async () => {
    const stored = new Set((await site.books.read()).address.map(({ id }) => id))
    return {
      runtime: site.runtime,
      books: site.books.place,
      bankUrl: bank.url,
      network: { module: chain.plugin.name, config },
      selectors: chain.selectors,
      addresses: people.handedOutAt.map((_, i) => chain.addressOf(i)).filter((one) => stored.has(one.toLowerCase())),
    }
  })
  const people = new Public({ ...scene, random: scene.randomFor("public"), chain, books: site.books, service, oracle })
  const play = new Play({ ...scene, random, chain, confirmations, bank, site, service, people, oracle })
  yield* Effect.promise(() => play.run(Math.floor(seed / 2)))
}, Effect.scoped)
