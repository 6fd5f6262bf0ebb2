import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { type Address, pad, toFunctionSelector } from "viem"
import { parse } from "yaml"
import { seedYaml } from "../../../../../core/definitions/seeds/write.ts"
import { Feed } from "../../../../../core/index.ts"
import { ADMIN_SLOTS, SLOTS } from "../../../../../plugins/sources/evm-rpc/inspection/proxies.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import control from "../../../../support/contracts/Control.json" with { type: "json" }
import { graphql, graphqlData } from "../../../../support/graphql.ts"
import { startServe, temporaryFolder, writeFiles } from "../../../../support/process.ts"
import { respond, startReceiver } from "../../../../support/receiver.ts"
import { callData } from "../../../../support/standard-contracts.ts"
import { wait, waitFor } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

const INIT = callData("initialize(string)", "USD")

it.live("odd contracts are not taken for more than they are, and proxies are followed up to a limit", () =>
  Effect.gen(function* () {
    const { node, chain, inspect, generate } = yield* startInspector
    const echo = yield* wait(() => chain.deploy("Echo"))
    assert.deepStrictEqual((yield* inspect(echo)).kinds, [])
    assert.include(
      (yield* Effect.flip(generate(echo, "large-transfer", { amount: 5 }))).message,
      "does not answer decimals()",
    )
    assert.deepStrictEqual((yield* inspect(yield* wait(() => chain.deploy("EchoingOwnable")))).kinds, ["ownable"])
    const [forced] = yield* generate(echo, "paused")
    assert.strictEqual(forced!.warning, `${echo} was not recognised as pausable`)

    const account = yield* inspect(` ${ACCOUNT.toLowerCase()} `)
    assert.strictEqual(account.summary, `${ACCOUNT} is an account.`)
    assert.include(account.notes[0], "there is no code")

    const token = yield* wait(() => chain.token())
    let outer = yield* wait(async () => chain.behind("eip-1967", await chain.clone(token), INIT))
    const kindsOf = (address: Address) => Effect.map(inspect(address), ({ proxies }) => proxies.map(({ kind }) => kind))
    assert.deepStrictEqual(yield* kindsOf(outer), ["eip-1967", "eip-1167"])
    yield* wait(() => node.client.setStorageAt({ address: outer, index: SLOTS["eip-1967"], value: pad(outer) }))
    assert.include((yield* inspect(outer)).notes[0], "the proxies lead back to")
    outer = yield* wait(async () => chain.clone(await chain.deploy(control.CompoundDelegator)))
    yield* wait(() => chain.send(outer, "point(address)", token))
    assert.deepStrictEqual(yield* kindsOf(outer), ["eip-1167", "custom"])
    assert.include(JSON.stringify(yield* generate(outer, "proxy-upgraded")), "comptrollerImplementation()")
    outer = token
    for (let i = 0; i < 6; i++) outer = yield* wait(() => chain.clone(outer))
    const deep = yield* inspect(outer)
    assert.deepStrictEqual(
      [deep.proxies.length, deep.kinds[0], deep.notes[0]],
      [5, "erc20", "only the first 5 proxies were followed"],
    )

    yield* wait(() => node.stop())
    assert.strictEqual((yield* Effect.flip(inspect(token)))._tag, "SourceUnavailable")
  }),
)

it.live("values are exact or refused, and a token's symbol stays text", () =>
  Effect.gen(function* () {
    const { chain, resources, inspect } = yield* startInspector
    const symbol = "{{ 1/0 }}\nid: x # {%"
    const token = yield* inspect(yield* wait(() => chain.token(symbol)))
    const generate = (values: unknown, preset = "large-transfer") => resources.generateMonitors(token, preset, values)
    const exact = {
      "250,000": "250000",
      "1.5": "1.5",
      "1e6": "1000000",
      " 1_000 ": "1000",
      ".5": "0.5",
      "1.50000000": "1.5",
      "25E-6": "0.000025",
    }
    for (const [amount, whole] of Object.entries(exact))
      assert.strictEqual((yield* generate({ amount }))[0]!.definition.predicate, `args.value >= units('${whole}', 6)`)
    const refused = {
      "1,5": "ambiguous",
      "0,500": "ambiguous",
      "1.000,5": "ambiguous",
      "1e-7": "more than the 6 decimals",
      "-1": "negative",
      "250k": "not a number",
      e6: "not a number",
      "1e80": "larger than",
      "": "amount: is missing",
    }
    for (const [amount, reason] of Object.entries(refused))
      assert.include((yield* Effect.flip(generate({ amount }))).message, reason)
    assert.include((yield* Effect.flip(generate({ amount: 0.1 }))).message, "put the value in quotes")
    assert.include(
      (yield* Effect.flip(generate({ amout: "1" }))).message,
      "amout: is not a parameter of this preset, which has amount",
    )
    assert.include(
      (yield* Effect.flip(generate({ max_age: "soon" }, "feed-stale"))).message,
      "max_age: 'soon' is not a time",
    )
    assert.include((yield* Effect.flip(generate({}, "whale"))).message, '"large-transfer"')

    const presets = yield* resources.presets
    assert.lengthOf(presets, 25)
    for (const { name, parameters } of presets) {
      const values = Object.fromEntries(parameters.flatMap((one) => (one.required ? [[one.name, "1"]] : [])))
      for (const { definition, comments } of yield* generate(values, name)) {
        assert.deepStrictEqual(parse(seedYaml(definition, comments).replaceAll("_when:", "When:")), definition)
        assert.notInclude(definition.message, "1/0")
        assert.notInclude(definition.title, "\n")
        yield* resources.putMonitor({ ...definition, sinks: [] }, { validateOnly: true })
      }
    }
  }),
)

const event = (name: string, ...indexed: ReadonlyArray<boolean>) => ({
  type: "event",
  name,
  inputs: indexed.map((is, i) => ({ name: `a${i}`, type: "address", indexed: is })),
})
const PROXY_ABI = [event("Upgraded", true)]
const TOKEN_ABI = [
  event("OwnershipTransferred", false, true),
  event("Upgraded", true),
  { type: "function", name: "rescue", inputs: [], outputs: [], stateMutability: "nonpayable" },
  { type: "function", name: "$odd", inputs: [{ type: "tuple[]", components: [] }], stateMutability: { toString: 1 } },
  { name: "function" },
]
const KEY = "K3YK3YK3YK3YK3YK3Y"
const json = (status: number, body: unknown) => respond(status, { body: JSON.stringify(body) })

it.live("ABIs are looked up and merged, and whatever a service does becomes a note", () =>
  Effect.gen(function* () {
    const { node, chain, runtime, resources, configure, inspect, generate } = yield* startInspector
    const [sourcify, etherscan] = [yield* startReceiver(), yield* startReceiver()]
    const token = yield* wait(() => chain.token())
    const proxy = yield* wait(() => chain.behind("eip-1967", token, INIT))

    yield* configure({ abi_services: { etherscan_key: KEY } })
    assert.deepStrictEqual((yield* inspect(proxy)).notes, ["no ABI was looked up, because chain 31337 is a local one"])

    const services = { sourcify_url: `${sourcify.origin}/server/`, etherscan_url: etherscan.origin, etherscan_key: KEY }
    assert.notInclude(JSON.stringify(yield* configure({ abi_services: services })), KEY)
    sourcify.always(({ path }) => (path.includes(proxy) ? json(200, { abi: PROXY_ABI }) : json(404, { match: null })))
    etherscan.always(
      json(200, { status: "1", result: [{ ABI: JSON.stringify([...TOKEN_ABI, { type: "event", name: "a\nb" }]) }] }),
    )
    assert.deepStrictEqual<unknown>((yield* inspect(proxy)).abi, TOKEN_ABI)
    const admin = yield* wait(() => chain.addressIn(proxy, ADMIN_SLOTS["eip-1967"]))
    assert.deepStrictEqual(
      [...sourcify.requests, ...etherscan.requests].map(({ path }) => path),
      [
        `/server/v2/contract/31337/${proxy}?fields=abi`,
        `/server/v2/contract/31337/${token}?fields=abi`,
        `/server/v2/contract/31337/${admin}?fields=abi`,
        `/v2/api?chainid=31337&module=contract&action=getsourcecode&address=${token.toLowerCase()}&apikey=${KEY}`,
        `/v2/api?chainid=31337&module=contract&action=getsourcecode&address=${admin.toLowerCase()}&apikey=${KEY}`,
      ],
    )
    const [owner] = yield* generate(proxy, "owner-changed")
    assert.include(
      owner!.definition.selector["event"],
      "event OwnershipTransferred(address previousOwner, address indexed newOwner)",
    )

    yield* resources.putMonitor({ ...(yield* generate(proxy, "failed-calls"))[0]!.definition, sinks: [] })
    const inEffect = Effect.andThen(
      wait(() => node.mine(1)),
      resources.monitors,
    )
    yield* waitFor("it is in effect", inEffect, ([monitor]) => monitor!.effectiveFrom !== null)
    for (const data of [toFunctionSelector("rescue()"), "0x12345678"] as const)
      yield* wait(() => chain.transact({ to: proxy, data }, "reverted"))
    const page = Context.get(runtime, Feed).matches({ first: 5, after: null })
    const { items } = yield* waitFor("both have matched", page, (found) => found.items.length === 2)
    assert.match((yield* resources.message(items[0]!.match)).text, /^Failed.* rescue\b/)
    assert.match((yield* resources.message(items[1]!.match)).text, /^Failed.* function 0x12345678/)

    const faults = [
      [{ kind: "reset" }, { kind: "cut", status: 200 }, /Sourcify gave no answer.*Etherscan gave no answer/],
      [
        respond(429),
        json(200, { status: "0", result: `Invalid API Key ${KEY}\n@everyone` }),
        /Sourcify limits the rate.*Etherscan refused: Invalid API Key \S+ \[@\]everyone$/,
      ],
      [
        respond(200, { body: "<html>" }),
        json(200, { status: "1", result: [{ ABI: "[1]" }] }),
        /(answered with something that is not an ABI.*){2}/,
      ],
      [
        json(400, { message: "Chain not supported" }),
        respond(502),
        /HTTP 400: Chain not supported.*Etherscan answered with HTTP 502/,
      ],
      [
        respond(200, { body: "[".repeat(100_000) }),
        json(200, { status: "1", result: [{ ABI: "Contract source code not verified" }] }),
        /Etherscan has no ABI of/,
      ],
    ] as const
    for (const [first, second, expected] of faults) {
      sourcify.always(first)
      etherscan.always(second)
      const { abi, kinds, notes } = yield* inspect(proxy)
      assert.deepStrictEqual([abi, kinds[0]], [null, "erc20"])
      assert.match(notes.join("; "), expected)
      assert.notInclude(notes.join(), KEY)
    }

    yield* configure({ abi_services: { ...services, etherscan_key: "env:BLOCKWATCHER_TEST_UNSET_KEY" } })
    assert.include((yield* inspect(proxy)).notes[0], "abi_services.etherscan_key cannot be used")
  }),
)

it.live("GraphQL offers presets and inspections, whose monitors putMonitor takes", () =>
  Effect.gen(function* () {
    const { node, chain } = yield* startInspector
    const token = yield* wait(() => chain.token())
    const folder = yield* temporaryFolder
    const config = { chain_id: 31337, url: node.url, abi_services: false }
    yield* writeFiles(folder, { "seeds/networks/local.json": { id: "local", module: "evm-rpc", config } })
    const { url } = yield* startServe({ SEEDS_DIR: `${folder}/seeds` }, { cwd: folder })
    const query = `query ($address: String!) {
      presets { name parameters { name required default } }
      inspectAddress(network: "local", address: $address) {
        summary abi suggestions { preset { name } missing { name } monitors { id: monitor } }
        monitors(preset: "failed-calls", values: { count: 3 }) { input yaml }
      }
    }`
    const { presets, inspectAddress } = yield* wait(() => graphqlData(url, query, { address: token }))
    assert.deepStrictEqual(presets[0], {
      name: "large-transfer",
      parameters: [{ name: "amount", required: true, default: null }],
    })
    assert.strictEqual(
      inspectAddress.summary,
      `${token} is an ERC-20 token named "USD" with 6 decimals, an owner, roles and a pause switch.`,
    )
    assert.deepStrictEqual(inspectAddress.suggestions[0], {
      preset: { name: "large-transfer" },
      missing: [{ name: "amount" }],
      monitors: [],
    })
    assert.deepStrictEqual(inspectAddress.suggestions[3].monitors, [
      { id: "local-5fbd0aa3-owner-changed" },
      { id: "local-5fbd0aa3-owner-changed-silently" },
    ])
    const [{ input, yaml }] = inspectAddress.monitors
    assert.match(yaml, /^# A transaction to a contract[^]*window_ms: 600000/)
    yield* wait(() =>
      graphqlData(url, "mutation ($input: MonitorInput!) { putMonitor(input: $input) { id } }", { input }),
    )
    const { errors } = yield* wait(() => graphql(url, query, { address: token.replace("F", "f") }))
    assert.strictEqual(errors[0]!.extensions!.code, "INVALID")
    assert.include(errors[0]!.message, "has a wrong checksum")
  }),
)
