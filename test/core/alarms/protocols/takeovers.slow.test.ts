/* Takeovers through controllers that no standard describes, on their makers' bytecode. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { compileFunction } from "node:vm"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { keccak256, maxUint64, pad, toFunctionSelector, toHex, zeroAddress } from "viem"
import type { Message } from "../../../../core/plugin/index.ts"
import { ACCOUNT } from "../../../support/anvil.ts"
import { type ProgramName, programPath } from "../../../support/programs.ts"
import { type Compiled, type Deployer, readArtifact, USERS } from "../../../support/protocols/deployer.ts"
import { openZeppelin } from "../../../support/standard-contracts.ts"
import { wait } from "../../../support/wait.ts"
import { startProtocolWatch } from "./protocol-watch.ts"

const THIEF = USERS[2]

/** Reads a contract from a module of TypeChain. That needs ethers only as a base class. */
const fromTypeChain = (program: ProgramName, file: string, name: string): Compiled => {
  const factories: Record<string, Compiled> = {}
  const load = compileFunction(readFileSync(join(programPath(program), file), "utf8"), ["exports", "require"])
  load(factories, () => ({ ContractFactory: Object }))
  return factories[`${name}__factory`]!
}

const aragon = (name: string) => fromTypeChain("aragon-plugins", "dist/bundle-cjs.js", name)
const hyperlane = (folder: string, name: string) =>
  fromTypeChain("hyperlane", `dist/factories/contracts/${folder}/${name}__factory.js`, name)
const pendle = (folder: string, name: string) =>
  readArtifact(join(programPath("pendle"), `build/artifacts/contracts/${folder}/${name}.sol/${name}.json`))
const balancer = (task: string, name: string) =>
  readArtifact(join(programPath("balancer"), `dist/tasks/${task}/artifact/${name}.json`))

const behindProxy = async (deployer: Deployer, compiled: Compiled, ...args: ReadonlyArray<unknown>) => {
  const [code, proxy] = [await deployer.deploy(compiled), openZeppelin("ERC1967Proxy") as Compiled]
  const { address } = await deployer.deploy(proxy, code.address, code.encode("initialize", ...args))
  return deployer.at(address, compiled.abi, proxy.abi)
}

const assertWarns = (messages: ReadonlyArray<Message>, pattern: RegExp) => {
  assert.match(messages.map(({ text }) => text).join("\n"), pattern)
  for (const { severity } of messages) assert.strictEqual(severity, "warning")
}

const startWithSafe = Effect.gen(function* () {
  const started = yield* startProtocolWatch
  const { contracts } = started.deployer
  return { ...started, contracts, safe: yield* wait(() => contracts.safe("1.4.1")) }
})

it.live("a new signer of the multisig plugin that runs an Aragon DAO warns, and its other proposals do not", () =>
  Effect.gen(function* () {
    const { deployer, watch, messagesOf } = yield* startProtocolWatch
    const dao = yield* wait(() => behindProxy(deployer, aragon("DAO"), "0x", ACCOUNT, zeroAddress, ""))
    const plugin = yield* wait(() => behindProxy(deployer, aragon("Multisig"), dao.address, [USERS[0]], [true, 1]))
    yield* wait(async () => {
      await dao.send("grant", dao.address, plugin.address, keccak256(toHex("EXECUTE_PERMISSION")))
      await dao.send("grant", plugin.address, dao.address, keccak256(toHex("UPDATE_MULTISIG_SETTINGS_PERMISSION")))
    })
    yield* watch({ DAO: dao })
    const pass = (to: string, data: string) =>
      messagesOf(() => plugin.sendAs(USERS[0], "createProposal", "0x", [[to, 0n, data]], 0n, true, true, 0n, maxUint64))

    assert.isEmpty(yield* pass(USERS[1], "0x"))
    assertWarns(yield* pass(plugin.address, plugin.encode("addAddresses", [THIEF])), /MembersAdded.*0x90F7/)
  }),
)

it.live("a peer that a Safe enrols in a Hyperlane route warns, although that logs nothing", () =>
  Effect.gen(function* () {
    const { deployer, contracts, safe, watch, messagesOf } = yield* startWithSafe
    const mailbox = yield* wait(() => deployer.deploy(hyperlane(".", "Mailbox"), 1))
    const route = yield* wait(() => deployer.deploy(hyperlane("token", "HypERC20"), 18, mailbox.address))
    yield* wait(() => route.send("initialize", 10n ** 24n, "Warp", "WARP"))
    yield* wait(() => route.send("transferOwnership", safe))
    yield* watch({ Route: route })

    const enrol = route.encode("enrollRemoteRouter", 10, pad(THIEF))
    const messages = yield* messagesOf(() => contracts.execute(safe, route.address, enrol))
    assertWarns(messages, /calls enrollRemoteRouter.* on Route/)
    assert.lengthOf(messages, 1)
  }),
)

it.live.each(["governance proxy", "router"])("a right that a Safe gives in Pendle's %s warns", (where) =>
  Effect.gen(function* () {
    const { deployer, contracts, safe, watch, messagesOf } = yield* startWithSafe
    const proxy = yield* wait(() => behindProxy(deployer, pendle("offchain-helpers", "PendleGovernanceProxy"), safe))
    const facet = yield* wait(() => deployer.deploy(pendle("router", "ActionStorageV4")))
    const router = yield* wait(() => deployer.deploy(pendle("router", "PendleRouterV4"), safe, facet.address))
    const run = (name: string, ...args: ReadonlyArray<unknown>) =>
      contracts.execute(safe, router.address, facet.encode(name, ...args))
    const selectors = ["owner()", "transferOwnership(address,bool,bool)"].map(toFunctionSelector)
    yield* wait(() => run("setSelectorToFacets", [[facet.address, selectors]]))
    if (where !== "router") yield* wait(() => run("transferOwnership", proxy.address, true, false))
    yield* watch({ Router: router })

    const selector = toFunctionSelector("setSelectorToFacets((address,bytes4[])[])")
    if (where === "router") {
      const messages = yield* messagesOf(() => run("setSelectorToFacets", [[THIEF, ["0x12345678"]]]))
      assertWarns(messages, new RegExp(`calls function ${selector} on Router`))
    } else {
      const grant = proxy.encode("modifyScopedAccess", THIEF, [router.address], selector, [true])
      assertWarns(yield* messagesOf(() => contracts.execute(safe, proxy.address, grant)), /modifyScopedAccess.*0x90F7/)
    }
  }),
)

it.live("Balancer's TimelockAuthorizer warns when it grants the right to replace it", () =>
  Effect.gen(function* () {
    const { deployer, contracts, safe, watch, messagesOf } = yield* startWithSafe
    const deploy = (task: string, name: string, ...args: ReadonlyArray<unknown>) =>
      wait(() => deployer.deploy(balancer(task, name), ...args))
    const first = yield* deploy("20210418-authorizer", "Authorizer", ACCOUNT)
    const vault = yield* deploy("20210418-vault", "Vault", first.address, zeroAddress, 0n, 0n)
    const adaptor = yield* deploy("20220325-authorizer-adaptor", "AuthorizerAdaptor", vault.address)
    const entry = yield* deploy(
      "20221124-authorizer-adaptor-entrypoint",
      "AuthorizerAdaptorEntrypoint",
      adaptor.address,
    )
    const authorizer = yield* deploy("20221202-timelock-authorizer", "TimelockAuthorizer", safe, entry.address, 86_400n)
    const replace = yield* wait(() => vault.read("getActionId", toFunctionSelector("setAuthorizer(address)")))
    yield* wait(() => first.send("grantRole", replace, ACCOUNT))
    yield* wait(() => vault.send("setAuthorizer", authorizer.address))
    yield* watch({ Vault: vault })

    const grant = authorizer.encode("grantPermissions", [replace], THIEF, [vault.address])
    assertWarns(
      yield* messagesOf(() => contracts.execute(safe, authorizer.address, grant)),
      /PermissionGranted.*0x90F7/,
    )
  }),
)
