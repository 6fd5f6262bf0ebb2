import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Address, Hex } from "viem"
import { startReceiver } from "../../../../support/receiver.ts"
import { callData, SAFE_VERSIONS, StandardContracts } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startInspector } from "./inspector.ts"

const TOKEN = "large-transfer large-mint unlimited-approval"
const WALLET = "unlimited-approval safe-executed safe-changed balance-below failed-calls deposits"

const ofEffects = (kinds: string) => [
  "funds-leaving",
  ...(kinds.includes("erc20") && !kinds.includes("erc4626") ? ["supply-changed"] : []),
  ...(kinds === "price-feed" ? ["price-moved"] : []),
  "code-changed",
  ...(kinds.includes("timelock") ? ["delay-changed"] : []),
]

it.live("each contract is recognised without an ABI, by itself and behind each kind of proxy", () =>
  Effect.gen(function* () {
    const { chain, inspect } = yield* startInspector
    const token = yield* wait(() => chain.token())
    const cases: Array<[deploy: () => Promise<Address>, init: Hex, kinds: string, presets: string]> = [
      [
        async () => token,
        callData("initialize(string)", "USD"),
        "erc20 ownable access-control pausable",
        `${TOKEN} owner-changed role-changed paused failed-calls`,
      ],
      [() => chain.deploy("Collection"), callData("name()"), "erc721", "unlimited-approval failed-calls"],
      [
        () => chain.deploy("Vault", "address", token),
        callData("name()"),
        "erc20 erc4626",
        `${TOKEN} share-price-fell share-price-rose failed-calls`,
      ],
      [
        () => chain.timelock(),
        callData("getMinDelay()"),
        "timelock access-control",
        "role-changed timelock-scheduled failed-calls",
      ],
      [() => chain.deploy("Council"), callData("name()"), "governor", "proposal-created failed-calls"],
      [() => chain.deploy("Feed"), callData("update(int256)", 1n), "price-feed", "feed-stale failed-calls"],
      ...SAFE_VERSIONS.map((version): (typeof cases)[number] => [
        () => chain.safeSingleton(version),
        StandardContracts.SAFE_SETUP,
        "safe",
        WALLET,
      ]),
    ]
    const expect = Effect.fnUntraced(function* (
      address: Address,
      kinds: string,
      presets: string,
      proxies: ReadonlyArray<object>,
      isUpgradeable = false,
    ) {
      const found = yield* inspect(address)
      const names = found.suggestions.map(({ preset }) => preset.name)
      assert.deepStrictEqual(
        [
          found.kinds.join(" "),
          names.filter((name) => name !== "proxy-upgraded" && name !== "control-changed").join(" "),
          names.includes("proxy-upgraded"),
        ],
        [kinds, [presets, ...ofEffects(kinds)].join(" "), isUpgradeable],
        found.summary,
      )
      assert.deepStrictEqual<unknown>(found.proxies, proxies)
    })
    for (const [deploy, init, kinds, presets] of cases) {
      const implementation = yield* wait(deploy)
      if (kinds !== "safe") yield* expect(implementation, kinds, presets, [])
      for (const kind of ["eip-1967", "beacon", "eip-1167", "zeppelinos", "eip-1822", "diamond"]) {
        const proxy = yield* wait(() => chain.behind(kind, implementation, init))
        yield* expect(proxy, kinds, presets, [{ kind, implementations: [implementation] }], kind !== "eip-1167")
      }
    }
    for (const version of SAFE_VERSIONS) {
      const safe = yield* wait(() => chain.safe(version))
      const singleton = yield* wait(() => chain.addressIn(safe, "0x0"))
      yield* expect(safe, "safe", WALLET, [{ kind: "safe", implementations: [singleton] }])
      assert.strictEqual((yield* inspect(safe)).summary, `${safe} is a Safe ${version}, behind a Safe proxy.`)
    }
  }),
)

it.live("a service that hangs is given up, and not asked again", () =>
  Effect.gen(function* () {
    const { chain, configure, inspect } = yield* startInspector
    const sourcify = yield* startReceiver()
    sourcify.always({ kind: "hang" })
    yield* configure({ abi_services: { sourcify_url: sourcify.origin } })
    const { kinds, notes } = yield* inspect(yield* wait(() => chain.safe("1.4.1")))
    assert.deepStrictEqual([kinds, sourcify.requests.length], [["safe"], 1])
    assert.include(notes[0], "Sourcify gave no answer")
  }),
)
