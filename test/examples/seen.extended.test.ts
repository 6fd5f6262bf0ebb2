import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { encodeFunctionData, type Hex, parseAbi } from "viem"
import { runPrinted } from "../support/advice.ts"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { codeBlocks } from "../support/code-blocks.ts"
import payments from "../support/contracts/Payments.json" with { type: "json" }
import { freePort } from "../support/free-port.ts"
import { graphqlData } from "../support/graphql.ts"
import { ledgerProgram } from "../support/guide-receiver.ts"
import { payTwice, startLitecoind } from "../support/regtest-nodes.ts"
import { launchProgram, startServe, temporaryFolder, writeFiles } from "../support/process.ts"
import { programPath } from "../support/programs.ts"
import { waitFor } from "../support/wait.ts"

const inReadme = (language: string) =>
  codeBlocks(language).flatMap(({ place, code }) =>
    place.startsWith("examples/webhook-ledger/README.md") ? [code] : [],
  )

const CUSTOMER = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

const abi = parseAbi([
  "constructor((uint8,address,uint256,bytes)[] steps)",
  "function run((uint8,address,uint256,bytes)[] steps) payable",
])

/** Starts a receiver on a free port, and points its sink there. */
const startReceiver = Effect.fnUntraced(function* (cwd: string, name: string, printedPort: number) {
  const port = yield* Effect.promise(freePort)
  for (const file of [`${name}.js`, `deposit-seeds/sinks/${name}.json`]) {
    const text = readFileSync(join(cwd, file), "utf8")
    yield* writeFiles(cwd, { [file]: text.replace(new RegExp(`(?<=: ?)${printedPort}`), `${port}`) })
  }
  const { waitUntil, output } = yield* launchProgram([process.execPath, "--env-file=.env", `${name}.js`], {
    cwd,
    env: {},
  })
  yield* waitUntil("the receiver listens", () => output.stdout.includes("listening"))
  return output
})

it.live(
  "the webhook ledger example shows a double payment that is mined again as seen, and credits it once when confirmed",
  () =>
    Effect.gen(function* () {
      const [evm, litecoin, cwd] = yield* Effect.all([anvil(), startLitecoind(), temporaryFolder])
      const address = yield* litecoin.newAddress()
      const { contractAddress: payer } = yield* Effect.promise(async () => {
        const bytecode = payments.Payer.bytecode as Hex
        const hash = await evm.client.deployContract({ account: ACCOUNT, abi, bytecode, args: [[]] })
        return evm.client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
      })
      yield* writeFiles(cwd, {
        "ledger.js": ledgerProgram(),
        ".env": `BLOCKWATCHER_DEVNET_URL=${evm.url}\nBITCOIN_RPC_URL=${litecoin.url}\n`,
      })
      const input = inReadme("sh")
        .filter((code) => /^(cat|sed) /m.test(code))
        .join("")
        .replaceAll('"chain": "bitcoin"', '"chain": "litecoin-regtest"')
        .replaceAll('"confirmations": 0', '"poll_interval_ms": 100, $&')
      execFileSync("sh", ["-e"], { cwd, input: input.replaceAll("openssl", programPath("openssl")) })
      const ledger = yield* startReceiver(cwd, "ledger", 9000)
      yield* startReceiver(cwd, "seen", 9001)
      const { url } = yield* startServe({ SEEDS_DIR: "deposit-seeds" }, { cwd })
      const ask = (query: string) => Effect.promise(() => graphqlData(url, query))
      const mine = (blocks: number) => Effect.all([Effect.promise(() => evm.mine(blocks)), litecoin.mine(blocks)])
      yield* ask(`mutation { changeList(id: "btc-deposits", add: ["${address}"]) { count } }`)
      yield* waitFor("both have started", ask("{ networks { head { primary } } }"), ({ networks }) =>
        networks.every(({ head }: { head: unknown }) => head !== null),
      )

      const [attach, select] = inReadme("sql")[0]!.split(";")
      const rows = Effect.sync(() => {
        using db = new DatabaseSync(join(cwd, "ledger.db"), { readOnly: true, timeout: 60_000 })
        db.exec(attach!.replace("seen.db", join(cwd, "seen.db")))
        return db.prepare(select!).all()
      })
      const shows = (...states: ReadonlyArray<string>) => {
        const expected = states
          .flatMap((state) => [`${state} ${CUSTOMER} 7`, `${state} ${address} 50000000`])
          .toSorted()
        const textOf = (row: object) => Object.values(row).slice(0, 3).join(" ")
        return waitFor(`it shows ${expected}`, rows, (now) => `${now.map(textOf).toSorted()}` === `${expected}`)
      }

      assert.isEmpty(yield* rows, "the query works before the first delivery")

      const step = [0, CUSTOMER, 7n, "0x"] as const
      const data = encodeFunctionData({ abi, functionName: "run", args: [[step, step]] })
      // With fixed fees, sending it again gives the same hash.
      const transaction = {
        account: ACCOUNT,
        to: payer!,
        data,
        value: 14n,
        gas: 300_000n,
        gasPrice: 10n ** 10n,
      } as const
      const send = Effect.promise(() => evm.client.sendTransaction(transaction))
      const hashes = [yield* send, yield* payTwice(litecoin, address)]
      yield* litecoin.mine()
      yield* shows("seen", "seen")

      yield* Effect.promise(async () => {
        await evm.reorg(1)
        await evm.resetClock()
        await evm.mine(1)
      })
      yield* litecoin.fork(1)
      yield* shows()

      yield* Effect.all([send, litecoin.mine()])
      yield* shows("seen", "seen")
      yield* mine(4)
      assert.notInclude(ledger.stdout, "credited")
      yield* mine(1)
      const confirmed = yield* shows("confirmed", "confirmed")
      assert.sameMembers(
        confirmed.map(({ tx }) => tx),
        [...hashes, ...hashes],
      )

      // The README adds a customer, who pays and is retired before the payment is confirmed.
      const [add, retire] = inReadme("graphql")
      const commandWith = (word: string) => inReadme("sh").find((code) => code.includes(word))!
      const payment = JSON.parse(/-d '([^']+)'/.exec(commandWith("curl"))![1]!)
      yield* ask(add!)
      const hash = (yield* Effect.promise(() => evm.client.request(payment))) as Hex
      yield* Effect.promise(() => evm.client.waitForTransactionReceipt({ hash, pollingInterval: 20 }))
      yield* Effect.andThen(ask(retire!), mine(5))
      yield* waitFor("it is credited", rows, (all) => all.some(({ tx, state }) => tx === hash && state === "confirmed"))

      for (const word of ["explain", "backfill"]) {
        const command = commandWith(word)
          .replace("npx ", "")
          .replace("0xTRANSACTION_HASH", hash)
          .replace("21000000", "1")
        const { code, output } = yield* runPrinted(url, command.replace("token-", "coin-"))
        assert.strictEqual(code, 0, output)
      }
      assert.lengthOf(yield* rows, confirmed.length + 1)
      assert.notInclude(ledger.stdout, "reversed")
    }),
  240_000,
)

it("the view for other consumers counts a payment once while any of its matches stands", () => {
  using db = new DatabaseSync(":memory:")
  db.exec(codeBlocks("sql").find(({ code }) => code.includes("create view deposits"))!.code)
  const countAfter = (sql: string) => {
    db.exec(sql)
    return db.prepare("select * from deposits").all().length
  }
  const changes = [
    ...["old", "new"].map(
      (match) => `insert into reports values ('${match}', 'paid', 'eip155:1', null, '${CUSTOMER}', 7)`,
    ),
    ...["old", "new"].map((match) => `delete from reports where match_id = '${match}'`),
  ]
  assert.deepStrictEqual(changes.map(countAfter), [1, 1, 1, 0])
})
