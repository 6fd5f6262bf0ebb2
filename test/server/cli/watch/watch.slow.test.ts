import { appendFileSync, globSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { basename, join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { parse } from "yaml"
import { toDefinition } from "../../../../core/definitions/seeds/keys.ts"
import { originOf } from "../../../../server/cli/commands/add/stamp.ts"
import { stampedYaml } from "../../../../server/cli/commands/add/stamped-yaml.ts"
import { ACCOUNT, anvil } from "../../../support/anvil.ts"
import { graphqlData } from "../../../support/graphql.ts"
import {
  BIN,
  launchNode,
  type StartedServer,
  startServe,
  temporaryFolder,
  writeFiles,
} from "../../../support/process.ts"
import { contentOf } from "../../../support/setup.ts"
import { callData, StandardContracts } from "../../../support/standard-contracts.ts"
import { waitFor } from "../../../support/wait.ts"

const FILE = "seeds/watches/protocol.yaml"
const FRIEND = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

/** Seeds with a network for each of these chains, by its id. */
const startChains = Effect.fnUntraced(function* (ids: Readonly<Record<string, number>>) {
  const cwd = yield* temporaryFolder
  const chains = yield* Effect.forEach(
    Object.entries(ids),
    Effect.fnUntraced(function* ([id, chainId]) {
      const node = yield* anvil(["--chain-id", `${chainId}`])
      const config = { chain_id: chainId, url: node.url, confirmations: 0, abi_services: false, poll_interval_ms: 200 }
      yield* writeFiles(cwd, {
        [`seeds/networks/${id}.yaml`]: `id: ${id}\nmodule: evm-rpc\nconfig: ${JSON.stringify(config)}\n`,
      })
      return { chainId, node, contracts: new StandardContracts(node) }
    }),
  )
  yield* writeFiles(cwd, { ".env": "BLOCKWATCHER_SEEDS_DIR=seeds" })
  const run = Effect.fnUntraced(function* (
    args: string,
    { code = 0, server }: { code?: number; server?: StartedServer } = {},
  ) {
    const env = { BLOCKWATCHER_PORT: server === undefined ? "0" : new URL(server.url).port }
    const { ended, output } = yield* launchNode([BIN, ...args.split(" ")], { cwd, env })
    assert.strictEqual(yield* ended, code, output.stdout + output.stderr)
    return output.stdout + output.stderr
  }, Effect.scoped)
  const read = () => readFileSync(join(cwd, FILE), "utf8")
  const monitorFiles = () => globSync("seeds/monitors/*", { cwd }).map((path) => basename(path, ".yaml"))
  return { cwd, chains, run, read, monitorFiles }
})

const query = (server: StartedServer, text: string, variables = {}) =>
  Effect.promise(() => graphqlData(server.url, text, variables))

const until = (server: StartedServer, text: string, isDone: (data: any) => boolean) =>
  waitFor(text, query(server, text), isDone)

const ADDRESSES = '{ watch(id: "protocol") { addresses { network address name presets monitors { id } } } }'

const derives = (count: number) => (data: any) =>
  data.watch?.addresses.length === count && data.watch.addresses.every(({ monitors }: any) => monitors.length > 0)

describe("watch", () => {
  it.live("names the file of --abi, which a server follows and an edit keeps", () =>
    Effect.gen(function* () {
      const { cwd, chains, run, read } = yield* startChains({ local: 31_337 })
      const timelock = yield* Effect.promise(() => chains[0]!.contracts.timelock())
      const [first, second] = ["A", "B"].map((name) => [{ type: "event", name, inputs: [] }])
      yield* writeFiles(cwd, { "out/A.json": { abi: first, bytecode: "0x" }, "out/B.json": second!, "out/no.json": {} })
      assert.match(yield* run(`watch ${timelock} --abi out/no.json`, { code: 1 }), /nothing was written.*holds no ABI/)
      assert.match(yield* run(`watch ${timelock} --abi A.json`, { code: 1 }), /does not exist.*working directory/)
      yield* run(`watch ${timelock} --abi out/B.json`)
      yield* run(`watch ${timelock} --abi out/A.json`)
      assert.deepStrictEqual(parse(read()).addresses[0].abi, { file: "../out/A.json" })

      const server = yield* startServe({ SEEDS_DIR: join(cwd, "seeds"), DATABASE_URL: `sqlite:${cwd}/test.db` })
      const ABIS = '{ watch(id: "protocol") { addresses { abi } } }'
      const put = (keepAbis: boolean, keys = {}) =>
        query(server, "mutation ($input: WatchInput!) { putWatch(input: $input) { addresses { abi } } }", {
          input: {
            id: "protocol",
            keepAbis,
            addresses: [{ network: "local", address: timelock, name: "Lock", ...keys }],
          },
        })
      assert.deepStrictEqual((yield* put(true)).putWatch.addresses, [{ abi: first }])
      yield* writeFiles(cwd, { "out/A.json": second! })
      yield* until(server, ABIS, ({ watch }) => watch.addresses[0].abi?.[0].name === "B")
      assert.deepStrictEqual((yield* put(false)).putWatch.addresses, [{ abi: null }])
      assert.deepStrictEqual((yield* put(true, { abi: first })).putWatch.addresses, [{ abi: first }])
      assert.deepStrictEqual((yield* put(true, { abi: null })).putWatch.addresses, [{ abi: null }])
    }),
  )

  it.live("names the tokens that only warn, and takes over a monitor of add without lowering it", () =>
    Effect.gen(function* () {
      const { chains, run, monitorFiles } = yield* startChains({ local: 31_337 })
      const { contracts } = chains[0]!
      const safe = yield* Effect.promise(() => contracts.safe("1.4.1"))
      const give = (symbol: string) =>
        Effect.promise(async () => {
          const token = await contracts.token(symbol)
          await contracts.send(token, "mint(address,uint256)", safe, 10n ** 9n)
          return token
        })
      yield* give("OLD")
      yield* run(`add ${safe} --yes --preset funds-leaving`)
      const gift = yield* give("GIFT")
      const printed = yield* run(`watch ${safe} --yes`)
      assert.match(printed, new RegExp(`only warns.*\\n.*the token GIFT \\(${gift}\\)\\n.*tokens: \\[ADDRESS\\]`, "i"))
      assert.match(printed, /holds .*1,000 OLD/)
      assert.notInclude(printed.slice(printed.indexOf("only warns")), "OLD")
      assert.isEmpty(monitorFiles())
    }),
  )

  it.live("says what each address is, holds and who controls it, and gives each its own blind spots", () =>
    Effect.gen(function* () {
      const { cwd, chains, run } = yield* startChains({ ethereum: 1 })
      const { contracts } = chains[0]!
      const rows = yield* Effect.promise(async () => {
        const [Treasury, Gold, Orphan] = [
          await contracts.safe("1.4.1"),
          await contracts.token("GOLD"),
          await contracts.token(),
        ]
        await contracts.send(Gold, "mint(address,uint256)", Treasury, 1_500_250_000n)
        await contracts.transact({ to: Treasury, value: 2n * 10n ** 18n + 1n })
        await contracts.send(Gold, "transferOwnership(address)", Treasury)
        await contracts.execute(Treasury, Gold, callData("acceptOwnership()"))
        // Its code holds only the selector of validatePaymasterUserOp, as ERC-4337 declares it since version 0.7.
        await chains[0]!.node.client.setCode({ address: Orphan, bytecode: "0x6352b7512c5f5ffd" })
        return Object.entries({ Treasury, Gold, Paymaster: Orphan, Friend: FRIEND }).map(
          ([name, address]) => `${address},${name},1`,
        )
      })
      yield* writeFiles(cwd, { "book.csv": rows.join("\n") })
      const text = yield* run("watch --from book.csv")
      for (const line of [
        /^Treasury \(0x\S+\) on ethereum: a Safe 1\.4\.1.*; holds 2 ETH, 1,500\.25 GOLD; needs \d of \d owners?$/m,
        /^Gold .*: an ERC-20 token named "GOLD".*; holds nothing that was found; controlled by the Safe 0x\S+ \(owner, needs /m,
        /^Paymaster .*: a contract; holds nothing that was found; no controller was found$/m,
        /^Friend .*: an account; holds 10,000 ETH; obeys a single key$/m,
        /^Not watched \(the list is not complete/m,
        /^ {2}Gold, Paymaster:\n(?: {2}- .*\n)* {2}- Changes of its settings.* are not seen.*--abi /m,
        /^ {2}Paymaster:\n(?: {2}- .*\n)* {2}- No controller was found/m,
        /^ {2}Paymaster:\n(?: {2}- .*\n)* {2}- Its deposit and stake at the ERC-4337 EntryPoint/m,
        /^ {2}Treasury:\n(?: {2}- .*\n)* {2}- If the issuer of a token freezes/m,
        /^ {2}Every address:\n(?: {2}- .*\n)* {2}- NFTs/m,
      ])
        assert.match(text, line)
      const said = text.slice(text.indexOf("Not watched")).match(/^ {2}.*/gm)!
      assert.deepStrictEqual(said, [...new Set(said)])
    }),
  )

  it.live("names the few addresses that lack a blind spot, within the terminal's width", () =>
    Effect.gen(function* () {
      const { cwd, chains } = yield* startChains({ ethereum: 1 })
      const rows = [`${FRIEND},Friend,1`]
      for (let i = 0; i < 4; i++)
        rows.push(`${yield* Effect.promise(() => chains[0]!.contracts.token(`T${i}`))},Token ${i},1`)
      yield* writeFiles(cwd, { "book.csv": rows.join("\n") })
      const watch = yield* launchNode([BIN, "watch", "--from", "book.csv"], {
        cwd,
        env: { BLOCKWATCHER_PORT: "0", COLUMNS: "50" },
      })
      assert.strictEqual(yield* watch.ended, 0, watch.output.stderr)
      const findings = watch.output.stdout.split("\n\n").slice(0, -1).join("\n")
      assert.match(findings, /^ {2}Every address except Friend:\n {2}- /m)
      assert.lengthOf(findings.match(/- Changes of its settings/g)!, 1)
      for (const line of findings.split("\n")) assert.isAtMost(line.length, 50, line)
    }),
  )

  it.live("watches 75 contracts on three chains by one command and one file", () =>
    Effect.gen(function* () {
      const { cwd, chains, run, read } = yield* startChains({ ethereum: 1, base: 8453, arbitrum: 42_161 })
      const rows = ["address,name,chainId"]
      yield* Effect.promise(async () => {
        for (const { chainId, contracts } of chains)
          for (let i = 0; i < 25; i++)
            rows.push(`${await contracts.token(`T${i}`)},Token ${i} of ${chainId},${chainId}`)
      })
      yield* writeFiles(cwd, { "book.csv": [...rows, `${FRIEND},Elsewhere,137`].join("\n") })
      const before = Object.keys(contentOf(cwd))
      const text = yield* run("watch --from book.csv --yes", { code: 1 })
      assert.match(text, /^total +75 +[\d,]+ +about [\d,]+$/m)
      assert.match(text, /chain 137, so these are not watched: Elsewhere \(line 77\)[^]*blockwatcher init/)
      assert.include(text, "Inspected 50 of 75")
      const line =
        /^Token \d+ of \d+ \(0x\S+\) on \w+: an ERC-20 token .*; holds nothing .*; controlled by the account .*\n/gm
      assert.lengthOf(text.match(line)!, 75, text)
      assert.isBelow(text.replace(line, "").split("\n").length, 40, text)
      const written = Object.keys(contentOf(cwd)).filter((path) => !before.includes(path) && !path.includes(".schemas"))
      assert.deepStrictEqual(written, [join(cwd, FILE)])
      assert.deepInclude(parse(read()).addresses[25], { network: "base", name: "Token 0 of 8453" })
      yield* until(yield* startServe({}, { cwd }), ADDRESSES, derives(75))
    }),
  )

  it.live("finds each address's network, and goes on without a node", () =>
    Effect.gen(function* () {
      const { cwd, chains, run, read } = yield* startChains({ ethereum: 1, l2: 8453 })
      const before = contentOf(cwd)
      assert.include(yield* run(`watch ${ACCOUNT}`, { code: 1 }), "--network with one of ethereum, l2")
      assert.include(yield* run(`watch base:${ACCOUNT} --network ethereum`, { code: 1 }), "another chain")
      assert.include(yield* run(`watch eth:${ACCOUNT} eth:${FRIEND.replace("C", "c")}`, { code: 1 }), "checksum")
      assert.include(yield* run(`watch gno:${ACCOUNT}`, { code: 1 }), "no network reads the chain gno")
      assert.deepStrictEqual(contentOf(cwd), before)

      yield* Effect.promise(() => chains[1]!.node.stop())
      const text = yield* run(
        `watch https://basescan.org/address/${ACCOUNT} https://app.safe.global/home?safe=eth:${ACCOUNT}`,
      )
      assert.match(text, /ethereum +1 +[1-9][^]*1 address could not be inspected[^]*no route/)
      appendFileSync(join(cwd, FILE), "# mine\n")
      yield* run(`watch 1:${FRIEND} ethereum:${ACCOUNT.toLowerCase()}`)
      assert.include(yield* run(`unwatch ${ACCOUNT} --yes`, { code: 1 }), "watched on l2, ethereum")
      assert.include(yield* run(`unwatch eth:${ACCOUNT}`, { code: 1 }), "--yes")
      assert.include(yield* run(`unwatch eth:${ACCOUNT} --yes`), "on ethereum is no longer watched")
      assert.include(read(), "# mine")
      assert.deepStrictEqual(parse(read()).addresses, [
        { network: "l2", address: ACCOUNT },
        { network: "ethereum", address: FRIEND },
      ])
    }),
  )

  it.live("writes out the limit of a file that pages at the default of an earlier release", () =>
    Effect.gen(function* () {
      const { cwd, run, read, monitorFiles } = yield* startChains({ local: 31_337 })
      yield* run(`add ${ACCOUNT} --preset funds-leaving --set percent=20`)
      const path = `seeds/monitors/${monitorFiles()[0]}.yaml`
      const text = readFileSync(join(cwd, path), "utf8")
      const { isEdited: _, ...origin } = originOf(text).origin!
      const former = {
        definition: toDefinition(parse(text)).input as never,
        comments: {},
        origin: { ...origin, values: {} },
      }
      yield* writeFiles(cwd, { [path]: stampedYaml({ ...former, warning: null, state: "new", change: null }) })
      yield* run(`add ${FRIEND} --preset funds-leaving`)
      yield* run("watch --yes")
      assert.isEmpty(monitorFiles())
      assert.sameDeepMembers(parse(read()).addresses, [
        { network: "local", address: ACCOUNT, presets: { "funds-leaving": { percent: 20 } } },
        { network: "local", address: FRIEND },
      ])
    }),
  )

  it.live("says that it cannot see the console's edits without the server's token", () =>
    Effect.gen(function* () {
      const { cwd, run, read } = yield* startChains({ local: 31_337 })
      const server = yield* startServe({ API_TOKEN: "secret" }, { cwd })
      const text = yield* run(`watch ${ACCOUNT}`, { server })
      assert.match(text, /^Warning: edits in the console could not be read.*the server requires a token/m)
      assert.notInclude(text, "blockwatcher serve")
      assert.include(read(), ACCOUNT)

      appendFileSync(join(cwd, ".env"), "\nBLOCKWATCHER_API_TOKEN=wrong")
      const missing = yield* run(`unwatch ${FRIEND} --yes`, { server, code: 1 })
      assert.match(missing, /edits in the console could not be read.*the server rejected this token/)
      appendFileSync(join(cwd, ".env"), "\nBLOCKWATCHER_API_TOKEN=file:nowhere")
      const removed = yield* run(`unwatch ${ACCOUNT} --yes`, { server })
      assert.match(removed, /edits in the console could not be read.*the file nowhere cannot be read/)
      assert.notInclude(removed, "no longer watched")
      assert.notInclude(read(), ACCOUNT)
    }),
  )

  it.live("leaves the files of add alone while a test that may name them cannot be read", () =>
    Effect.gen(function* () {
      const { cwd, run, monitorFiles } = yield* startChains({ local: 31_337 })
      yield* run(`add ${ACCOUNT} --preset funds-leaving`)
      const files = monitorFiles()
      yield* writeFiles(cwd, { "seeds/tests/other.yaml": "monitor: other" })
      symlinkSync("moved.yaml", join(cwd, "seeds/tests/theft.yaml"))
      assert.match(yield* run("watch --yes"), /a test may name it.*theft\.yaml/)
      assert.deepStrictEqual(monitorFiles(), files)
    }),
  )

  it.live("keeps its monitors from add, and has none of add's caveats", () =>
    Effect.gen(function* () {
      const { chains, run, monitorFiles } = yield* startChains({ local: 31_337 })
      const [{ contracts }] = chains as [(typeof chains)[0]]
      const [safe, token] = yield* Effect.promise(async () => {
        const both = [await contracts.safe("1.4.1"), await contracts.token()] as const
        await contracts.send(both[1], "transferOwnership(address)", both[0])
        await contracts.execute(...both, callData("acceptOwnership()"))
        return both
      })
      const caveats = yield* run(`watch ${safe}`)
      const added = yield* run(`add ${token} --yes`)
      assert.notMatch(monitorFiles().join(), /safe-changed/)
      assert.match(monitorFiles().join(), /owner-changed/)
      assert.match(added, /Left out, because the watch protocol has them\n +Safe \S+ changed/)
      assert.include(added, "acquires later")
      assert.notInclude(caveats, "is in a watch")
      assert.include(added, "before its monitors first run")
      assert.notInclude(caveats, "before its monitors first run")
      assert.include(caveats, "can stay unwatched for up to a day")

      const before = monitorFiles()
      yield* run(`add ${safe} --yes`)
      assert.isEmpty(monitorFiles().filter((id) => !before.includes(id) && !id.includes("deposits")))
      yield* run(`add ${safe} --preset safe-changed`)
      assert.match(monitorFiles().join(), /safe-changed/)
    }),
  )

  it.live("takes over the files of add with their values and open alerts, and unwatch undoes it", () =>
    Effect.gen(function* () {
      const { cwd, chains, run, read, monitorFiles } = yield* startChains({ local: 31_337 })
      const [{ node, contracts }] = chains as [(typeof chains)[0]]
      const [token, other] = yield* Effect.promise(async () => [await contracts.token(), await contracts.token("EUR")])
      const wallet = `0x${"12".repeat(20)}` as const
      const fund = (ether: bigint) =>
        Effect.promise(() =>
          node.client.setBalance({ address: wallet, value: ether * 10n ** 18n }).then(() => node.mine(1)),
        )
      yield* fund(100n)
      yield* run(`add ${token} --yes`)
      yield* run(`add ${token} --preset failed-calls`)
      yield* run(`add ${token} --preset large-mint --set amount=5000`)
      yield* run(`add ${wallet} --yes --set trusted=${FRIEND}`)
      yield* run(`add ${wallet} --preset funds-leaving --set percent=30 --set every=1s --set tokens=${other}`)
      const fileOf = (part: string) =>
        join(cwd, `seeds/monitors/${monitorFiles().find((id) => id.endsWith(part))}.yaml`)
      rmSync(fileOf("-supply-changed"))
      appendFileSync(fileOf("-owner-changed"), "labels: { team: mine }\n")

      const server = yield* startServe({}, { cwd })
      const MONITORS = "{ monitors { id revision } }"
      const { monitors } = yield* query(server, MONITORS)
      const coin = monitorFiles().find((id) => id.includes("12121212-funds-leaving-coin"))
      const mining = Effect.promise(() => node.mine(1)).pipe(Effect.delay("300 millis"), Effect.forever)
      yield* Effect.forkScoped(mining)
      yield* until(
        server,
        `{ monitor(id: "${coin}") { activity { events } } }`,
        (data) => data.monitor.activity.events > 0,
      )
      yield* fund(10n)
      const ALERTS = "{ alerts(first: 9) { edges { node { id monitor } } } }"
      const { alerts } = yield* until(server, ALERTS, (data) => data.alerts.edges.length > 0)

      const all = monitorFiles()
      assert.include(yield* run(`watch ${wallet}`, { server }), "repeat this with --yes")
      assert.deepStrictEqual(monitorFiles(), all)
      assert.match(yield* run("watch --yes", { server }), /owner-changed: it was edited/)
      assert.sameMembers(
        monitorFiles(),
        all.filter((id) => /deposits|owner-changed$/.test(id)),
      )
      const choices = Object.fromEntries(
        parse(read()).addresses.map((one: any) => [one.address.toLowerCase(), one.presets]),
      )
      assert.deepInclude(choices[token!.toLowerCase()], {
        "failed-calls": true,
        "large-mint": { amount: 5000 },
        "supply-changed": false,
      })
      assert.deepInclude(choices[wallet]["funds-leaving"], { percent: 30, trusted: [FRIEND], tokens: [other] })
      const derived = (data: any) => data.watch.addresses.flatMap((one: any) => one.monitors.map(({ id }: any) => id))
      const taken = all.filter((id) => !monitorFiles().includes(id))
      yield* until(server, ADDRESSES, (data) => derives(2)(data) && taken.every((id) => derived(data).includes(id)))
      assert.sameMembers<string>(
        (yield* query(server, MONITORS)).monitors.map(({ id }: any) => id),
        monitors.map(({ id }: any) => id),
      )
      assert.deepStrictEqual((yield* query(server, ALERTS)).alerts, alerts)
      assert.notInclude(server.output.stdout + server.output.stderr, "is gone")

      // The console removes the token, and adds a friend.
      const kept = (yield* query(server, ADDRESSES)).watch.addresses.find(({ address }: any) => address === wallet)
      const addresses = [
        { ...kept, monitors: undefined },
        { network: "local", address: FRIEND },
      ]
      yield* query(server, "mutation ($input: WatchInput!) { putWatch(input: $input) { id } }", {
        input: { id: "protocol", addresses },
      })
      assert.match(yield* run(`unwatch ${wallet} --yes`, { server }), /no longer watched[^]*deposits/)
      const { watch } = yield* until(server, ADDRESSES, derives(1))
      assert.strictEqual(watch.addresses[0].address, FRIEND)
      assert.include(yield* run(`watch ${token}`, { server }), "The server lacked")
      yield* run(`unwatch ${FRIEND} --yes`, { server })
      yield* until(server, ADDRESSES, derives(1))

      yield* server.stop
      yield* run(`unwatch ${token} --yes`)
      const left = (yield* query(yield* startServe({}, { cwd }), MONITORS)).monitors.map(({ id }: any) => id)
      assert.sameMembers(left, monitorFiles())
    }),
  )
})
