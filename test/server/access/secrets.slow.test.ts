import { writeFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Predicate } from "effect"
import {
  getNamedType,
  getNullableType,
  type GraphQLInputType,
  type GraphQLOutputType,
  isEnumType,
  isInputObjectType,
  isLeafType,
  isListType,
  isObjectType,
  isRequiredArgument,
} from "graphql"
import { encodeErrorResult, type Hex, parseAbi } from "viem"
import { builtInDirectories } from "../../../core/plugin/loader/builtin.ts"
import { ScriptsDirectory } from "../../../plugins/sinks/script/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { startSmtp } from "../../support/destinations/email.ts"
import { temporaryFolder } from "../../support/process.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { isSoak } from "../../support/seed.ts"
import { waitFor } from "../../support/wait.ts"
import {
  type Answer,
  documentOf,
  openEventStream,
  requiredOf,
  type RootField,
  rootFields,
  sampleOf,
  serveScopes,
  transports,
} from "./support.ts"

/** In every secret that a definition holds or refers to. The others share no part with it, because parts are masked too. */
const SECRET = "s3cret0123456789"
/** In a connection string that only the script gets. */
const SCRIPTS_OWN = "onlyForTheScript"
/** In a variable and a file to which no definition refers. */
const UNUSED = "nobodyRefersToIt"

const ADDRESS = addressOf(1)
const EVENTS = { kind: "event", address: ADDRESS, event: TRANSFER }
const CALL = "function totalSupply() view returns (uint256)"

/** A server whose nodes, services and receivers are all mocks. Resources are named "x", as sampled arguments are. */
const setUp = Effect.gen(function* () {
  const node = yield* simulatedNode(new SimulatedChain().mine(3, (block) => [transfer(1, 2, 3, block)]))
  const [service, stranger] = [yield* startReceiver(), yield* startReceiver()]
  // The caller chooses the contract, and a contract can ask its client to fetch a URL (EIP-3668).
  const data = encodeErrorResult({
    abi: parseAbi(["error OffchainLookup(address, string[], bytes, bytes4, bytes)"]),
    args: [ADDRESS as Hex, [stranger.origin], "0x", "0x00000000", "0x"],
  })
  const reverted = { code: 3, message: "execution reverted", data }
  const calls: Array<unknown> = []
  node.fault = (method, params) => {
    calls.push(params)
    if (method === "eth_getCode") return { result: "0x6000" }
    return method === "eth_call" ? { error: reverted } : undefined
  }
  service.always(({ path, headers, body }) => {
    const message = `refused ${path} ${headers["authorization"]} ${body}`
    return respond(400, { body: JSON.stringify({ message, error: message, description: message }) })
  })
  const smtp = yield* startSmtp()
  const folder = yield* temporaryFolder
  writeFileSync(`${folder}/run.sh`, '#!/bin/sh\necho "script got $LITERAL $REFERRED$UNUSED" >&2\nexit 65', {
    mode: 0o755,
  })
  const file = `${folder}/unused`
  writeFileSync(file, UNUSED)
  const url = `${service.origin}/${SECRET}`
  const headers = { authorization: `Bearer ${SECRET}` }
  const abi_services = { sourcify_url: url, etherscan_url: service.origin, etherscan_key: "env:USED" }
  const destinations = {
    slack: { token: `xoxb-${SECRET}`, channel: "C0123456789", api_url: service.origin },
    discord: { url: `${service.origin}/api/webhooks/1/${SECRET}` },
    telegram: { token: `1:${SECRET}`, chat_id: "1", api_url: service.origin },
    teams: { url },
    pagerduty: { routing_key: SECRET + SECRET, api_url: service.origin },
    alertmanager: { urls: [url], headers },
    ntfy: { url, token: "env:USED" },
    email: { ...smtp.config, url: smtp.config.url.replace(/:[^:]+@/, `:${SECRET}@`) },
    script: { path: "run.sh", env: { LITERAL: `sqlserver://db;password=${SCRIPTS_OWN}`, REFERRED: "env:USED" } },
  }
  const runtime = yield* startRuntime({
    pluginDirectories: builtInDirectories,
    resources: {
      networks: [
        {
          id: "x",
          module: "evm-rpc",
          config: { url: `${node.url}/${SECRET}`, chain_id: 1, confirmations: 0, start: 1, abi_services },
        },
        { id: "web", module: "http-json", config: { url, headers } },
      ],
      monitors: [
        { id: "x", network: "x", selector: EVENTS, sinks: ["x", "email", "script"] },
        { id: "web", network: "web", selector: { fields: { a: "int" } }, sinks: [] },
      ],
      sinks: [
        {
          id: "x",
          module: "webhook",
          config: { url, headers, body_secrets: { key: SECRET }, body_template: '{"key": "{{ secrets.key }}"}' },
        },
        ...Object.entries(destinations).map(([module, config]) => ({ id: module, module, config })),
      ],
      lists: [{ id: "x", values: [ADDRESS] }],
    },
  }).pipe(
    Effect.provide(ConfigProvider.layer(ConfigProvider.fromEnvRecord({ USED: SECRET, UNUSED }))),
    Effect.provideService(ScriptsDirectory, folder),
  )
  yield* waitFor("the refusals are stored", resourcesOf(runtime).networks, (networks) =>
    networks.every(({ id, deadLetterCount, error }) => (id === "x" ? deadLetterCount === 6 : error !== null)),
  )
  return {
    url: yield* Effect.provideContext(serveScopes, runtime),
    destinations: Object.keys(destinations),
    file,
    /** What would make a server connect or read a secret, if it were taken for an address or a reference. */
    baits: [
      `${stranger.origin}/a`,
      "env:UNUSED",
      `file:${file}`,
      ...(isSoak ? [`127.0.0.1:${stranger.port}`, file] : []),
    ],
    assertNothingLeft: () => {
      assert.isEmpty(stranger.requests)
      assert.notInclude(JSON.stringify(calls), SECRET)
      const sent = service.requests.map((one) => [one.path, one.headers, String(one.body)])
      assert.notInclude(JSON.stringify([calls, sent]), UNUSED)
    },
  }
})

/** Selects every field that needs no argument and no scope, `depth` objects deep. */
const selectionOf = (given: GraphQLOutputType, depth: number): string => {
  const type = getNamedType(given)
  const fields = Object.values(isObjectType(type) ? type.getFields() : {}).flatMap((field) => {
    if (field.args.some(isRequiredArgument) || field.extensions["scope"] !== undefined) return []
    if (isLeafType(getNamedType(field.type))) return field.name
    const rest = ["edges", "node"].includes(field.name) ? depth : depth - 1
    return rest === 0 ? [] : `${field.name} ${selectionOf(field.type, rest)}`
  })
  return `{ __typename ${fields.join(" ")} }`
}

/** Copies of `value` in which one input that takes text has the bait, whether `value` gives that input or not. */
const baited = (given: GraphQLInputType, value: any, bait: string): ReadonlyArray<unknown> => {
  const type = getNullableType(given)
  if (isListType(type)) return baited(type.ofType, value[0], bait).map((one) => [one])
  if (isInputObjectType(type)) return baitedFields(Object.values(type.getFields()), value, bait)
  if (type.name === "JSON") return [...baitedJson(value, bait), { ...value, url: bait }]
  return type.name === "String" || type.name === "ID" ? [bait] : []
}

const baitedFields = (inputs: ReadonlyArray<{ name: string; type: GraphQLInputType }>, value: any, bait: string) =>
  inputs.flatMap(({ name, type }) =>
    baited(type, value[name] ?? sampleOf(type), bait).map((one) => ({ ...value, [name]: one })),
  )

const baitedJson = (value: unknown, bait: string): ReadonlyArray<unknown> =>
  Predicate.isObject(value)
    ? Object.entries(value).flatMap(([key, inner]) => baitedJson(inner, bait).map((one) => ({ ...value, [key]: one })))
    : [bait]

const monitor = (selector: object, network = "x") => ({ id: "tried", network, selector })

/** Arguments that are valid, where the sampled ones are not. */
const VALID: Readonly<Record<string, Record<string, unknown>>> = {
  testMonitor: {
    block: "1",
    input: { ...monitor(EVENTS), gate: { type: "SUM", of: "args.value", above: "1", window: "1h" } },
  },
  backtest: { input: monitor(EVENTS), from: "1", to: "1" },
  monitorSeedYaml: { input: monitor(EVENTS) },
  describeSelector: { selector: EVENTS },
  explain: { block: "1" },
  transaction: { hash: `0x${"1".repeat(64)}` },
  inspectAddress: { address: ADDRESS },
}

const SELECTIONS: Readonly<Record<string, string>> = {
  backtest:
    "{ ... on BacktestMatch { payload match { message { title text } } } ... on BacktestProgress { problems } }",
}

const MORE_MONITORS = [
  monitor({ kind: "call", address: { list: "x" }, function: CALL }),
  monitor({ kind: "transaction", from: ADDRESS, to: ADDRESS }),
  monitor({ kind: "state", reads: { supply: { address: ADDRESS, function: CALL } } }),
  monitor({ fields: { a: { type: "string", path: "a" } } }, "web"),
]

const assertNoSecret = (answer: unknown, what: string): void => {
  for (const secret of [SECRET, SCRIPTS_OWN, UNUSED]) assert.notInclude(JSON.stringify(answer), secret, what)
}

/** Returns the whole answer as text. A subscription that never ends is only opened. */
const send = async (url: string, token: string, root: RootField, variables: Record<string, unknown>) => {
  const { name, type } = root.field
  const query = documentOf(root, SELECTIONS[name] ?? selectionOf(type, 2))
  const response = await openEventStream(url, token, { query, variables })
  if (root.kind === "subscription" && name !== "backtest") return response.body!.cancel().then(() => "")
  const text = await response.text()
  const what = `${name} ${JSON.stringify(variables)}`
  assertNoSecret(text, what)
  assert.notMatch(text, /FORBIDDEN|TOO_COMPLEX|GRAPHQL_\w+_FAILED|INTERNAL_SERVER_ERROR/, what)
  return text
}

const validFor = ({ field }: RootField) => ({ ...requiredOf(field.args), ...VALID[field.name] })

/** The valid arguments, and the same with each other value of an enum, such as the kind of a resource. */
const choicesFor = (root: RootField) => [
  validFor(root),
  ...root.field.args.flatMap(({ name, type }) => {
    const named = getNullableType(type)
    return isEnumType(named) ? named.getValues().map((value) => ({ ...validFor(root), [name]: value.name })) : []
  }),
]

describe("a token below admin", () => {
  it.live("sees no secret, and no input of it makes the server read one or connect elsewhere", () =>
    Effect.gen(function* () {
      const { url, file, baits, destinations, assertNothingLeft } = yield* setUp
      const roots = rootFields.filter(({ scope }) => scope !== "admin")
      const rootOf = (name: string) => roots.find(({ field }) => field.name === name)!
      const operate = (name: string, variables: Record<string, unknown>) =>
        send(url, "operate-token", rootOf(name), { ...validFor(rootOf(name)), ...variables })

      const readEverything = async () => {
        const queries = roots.filter(({ kind, scope }) => kind === "query" && scope === undefined)
        const texts = await Promise.all(
          queries.flatMap((root) => choicesFor(root).map((one) => send(url, "read-token", root, one))),
        )
        for (const path of ["/metrics", "/healthz"]) {
          const response = await fetch(new URL(path, url), { headers: { authorization: "Bearer read-token" } })
          assertNoSecret(await response.text(), path)
        }
        return texts.join()
      }

      yield* Effect.promise(async () => {
        const shown = await readEverything()
        for (const refusal of ["refused", "script got"]) assert.match(shown, new RegExp(`${refusal} [^"]*\\*{3}`))
        assert.match(await operate("checkSink", { id: "email" }), /\*{3} is not the password/)
        for (const name of ["testMonitor", "backtest", "explain"]) assert.include(await operate(name, {}), "Transfer")
        assert.include(await operate("inspectAddress", {}), "Etherscan answered with HTTP 400")
        for (const id of destinations) for (const name of ["checkSink", "testSink"]) await operate(name, { id })

        const templates = [
          `{% include "${file}" %}`,
          "{{ secrets }} {{ env }} {{ config }} {{ network }}",
          "{{ debug() }}",
        ]
        for (const name of ["testMonitor", "backtest"]) {
          for (const message of templates) await operate(name, { input: { ...monitor(EVENTS), message } })
          assert.include(await operate(name, { input: monitor({ kind: "event", abi: { file } }) }), "only a seed file")
        }

        for (const bait of baits) {
          for (const root of roots) {
            for (const variables of baitedFields(root.field.args, validFor(root), bait)) {
              await send(url, "operate-token", root, variables)
            }
          }
          for (const { selector, ...rest } of MORE_MONITORS) {
            for (const changed of [selector, ...baitedJson(selector, bait), { ...selector, url: bait }]) {
              for (const name of ["testMonitor", "backtest"])
                await operate(name, { input: { ...rest, selector: changed } })
            }
          }
          await operate("explain", { block: null, transaction: bait })
          const generated: Answer = await transports.http(url, "operate-token", {
            query: `query ($values: JSON) { inspectAddress(network: "x", address: "${addressOf(9)}") {
              monitors(preset: "large-transfer", values: $values) { yaml } } }`,
            variables: { values: { amount: bait } },
          })
          assertNoSecret(generated, bait)
        }
        for (const root of roots) await send(url, "operate-token", root, validFor(root))
        await readEverything()
      })
      assertNothingLeft()
    }),
  )
})
