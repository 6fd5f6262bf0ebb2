import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, concat, encodeAbiParameters, type Hex, keccak256, maxUint256, pad } from "viem"
import { parseAbiParameters, parseEther, toHex, zeroHash } from "viem"
import { shortHex } from "../../../../../core/base/format.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import { EMITTER_BYTECODE, emitterCall } from "../../../../support/emitter.ts"
import { artifact, batch, BOB, type Call, execution } from "../../../../support/safe-calls.ts"
import { callData, SAFE_VERSIONS, StandardContracts } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startListening } from "./listening.ts"

const SENT = ". Sent by 0xf39F…2266"
const FROM_MODULE = "execTransactionFromModule(address,uint256,bytes,uint8)"

const transfer = (tokens: bigint) => callData("transfer(address,uint256)", BOB, tokens * 10n ** 6n)
const nobody = (i: number) => pad(toHex(0x10000 + i), { size: 20 })
const pay = (ether: string): Call => ({ to: BOB, value: parseEther(ether) })

it.live("Safes, timelocks and governors say what their calls do", () =>
  Effect.gen(function* () {
    const { chain, watch, hear } = yield* startListening
    const token = yield* wait(() => chain.token("COMP"))
    const comp = shortHex(token)
    const transfers = `transfers 499,000 "unverified COMP" to 0x7099…79C8 (token ${comp})`
    const outer = yield* wait(() => chain.safe("1.4.1"))
    const send = (to: Address, data: Hex) => () => chain.transact({ to, data })

    for (const version of SAFE_VERSIONS) {
      const safe = yield* wait(() => chain.safe(version))
      const multiSend = yield* wait(() => chain.deploy(artifact(version, "libraries/", "MultiSend")))
      yield* wait(() => chain.transact({ to: safe, value: parseEther("100") }))
      yield* wait(() => chain.send(token, "mint(address,uint256)", safe, 10n ** 13n))
      yield* watch(safe, "safe-executed")
      const name = shortHex(safe)
      const run = (call: Call) => send(safe, execution(call))
      const ran = (what: string) => `info: ${name} ran a transaction that ${what}${SENT}`
      const own = (signature: string, ...args: Array<unknown>) => ({ to: safe, data: callData(signature, ...args) })

      const [paid] = yield* hear(run(pay("7")), ran("pays 7 ETH to 0x7099…79C8"))
      assert.deepInclude(paid!.fields, { name: "Receiver", value: BOB, url: null })
      assert.notInclude(
        paid!.fields.map((field) => field.name),
        "payment",
      )
      const addOwner = own("addOwnerWithThreshold(address,uint256)", outer, 1n)
      yield* hear(
        run(batch(multiSend, [{ to: token, data: transfer(499_000n) }, batch(multiSend, [addOwner])])),
        ran(`adds the owner ${shortHex(outer)} to ${name}, with a threshold of 1; ${transfers}`),
      )
      // Another Safe relays two transactions, after a decoy that goes nowhere.
      const relayed = ["1", "2", "3"].map(
        (ether, i) => ({ to: i ? safe : BOB, data: execution(pay(ether), outer) }) as const,
      )
      yield* hear(
        send(outer, execution(batch(multiSend, relayed))),
        ran("pays 2 ETH to 0x7099…79C8"),
        ran("pays 3 ETH to 0x7099…79C8"),
      )
      if (version === "1.3.0") continue

      yield* hear(
        run({ to: outer, data: callData("getThreshold()") }),
        ran(`calls function 0xe75235b8 on ${shortHex(outer)}`),
      )
      // The Safe runs a second transaction inside the first.
      yield* wait(() => chain.execute(outer, outer, callData("enableModule(address)", safe)))
      yield* hear(
        run({ to: outer, data: callData(FROM_MODULE, safe, 0n, execution(pay("4"), outer), 0) }),
        ran("pays 4 ETH to 0x7099…79C8"),
        /that calls execTransactionFromModule on .*; asks \S+ for a call that pays 4 ETH/,
      )
      // Delegate calls that look like a transfer or a batch, and a batch with bytes left over.
      for (const call of [
        { to: token, data: transfer(0n), operation: 1 },
        batch(BOB, [pay("1")]),
        batch(multiSend, [pay("1")], "0x01"),
      ])
        yield* hear(run(call), ran(`makes a delegate call to ${shortHex(call.to)}, whose code can do anything`))

      const padding = Array.from({ length: 40 }, (_, i) => [
        { to: nobody(i), value: 1n },
        { to: nobody(i), data: callData("upgradeTo(address)", BOB) },
        { to: nobody(i), data: transfer(10n ** 9n) },
      ]).flat()
      const hidden = [own("enableModule(address)", ACCOUNT), pay("50"), { to: token, data: transfer(499_000n) }]
      const [padded] = yield* hear(
        run(batch(multiSend, [...padding, ...hidden])),
        /; and 115 more \(37 upgrades, 39 payments, 39 transfers, with [\d.]+ ETH in all\)\. Sent by/,
      )
      for (const part of ["enables the module 0xf39F…2266", "pays 50 ETH", transfers])
        assert.include(padded!.text, part)

      yield* hear(
        send(safe, execution(pay("9999"), ACCOUNT, token)),
        /failed to run a transaction that pays 9,999 ETH to \S+\. As a refund for gas, it transfers 9\d\d,\d+ "unverified COMP" to 0x7099/,
      )
      const byModule = callData(FROM_MODULE, BOB, parseEther("1"), "0x", 0)
      yield* hear(send(safe, byModule), /The module 0xf39F…2266 made \S+ run a transaction that pays 1 ETH to/)
      yield* hear(run(own("enableModule(address)", outer)), /enables the module/)
      yield* hear(() => chain.execute(outer, safe, byModule), /run a transaction whose content is not known\. Sent by/)
    }

    const rollupSafe = yield* wait(async () => {
      const singleton = await chain.deploy(artifact("1.4.1", "", "SafeL2"))
      const safe = await chain.clone(singleton)
      await chain.transact({ to: safe, data: StandardContracts.SAFE_SETUP })
      await chain.execute(safe, safe, callData("enableModule(address)", outer))
      return safe
    })
    yield* watch(rollupSafe, "safe-executed")
    const approval = callData("approve(address,uint256)", BOB, maxUint256)
    yield* hear(
      () => chain.execute(outer, rollupSafe, callData(FROM_MODULE, token, 0n, approval, 0)),
      /run a transaction that lets 0x7099…79C8 spend unlimited "unverified COMP"/,
    )

    const council = yield* wait(() => chain.deploy("Council"))
    yield* watch(council, "proposal-created")
    const proposes = (to: Address, data: Hex, what: string) =>
      hear(
        () => chain.send(council, "propose(address[],uint256[],bytes[],string)", [to], [0n], [data], '# A "grant"'),
        `info: 0xf39F…2266 made a proposal to ${shortHex(council)} that ${what}. Its own words: "A 'grant'"`,
      )
    yield* proposes(token, transfer(499_000n), transfers)
    // Older compilers ignore the upper bits of an address.
    yield* proposes(token, `0xa9059cbbff${transfer(499_000n).slice(12)}`, transfers)
    yield* proposes(token, "0xa9059cbb00", `calls transfer on ${comp}`)
    yield* proposes(BOB, transfer(5n), "transfers 5,000,000 base units to 0x7099…79C8 (token 0x7099…79C8)")
    const grant = callData("grantRole(bytes32,address)", zeroHash, BOB)
    yield* proposes(token, grant, `gives 0x7099…79C8 the role DEFAULT_ADMIN_ROLE on ${comp}`)
    // An endless list, and one whose items are all the same long bytes.
    for (const words of [
      [32, 2 ** 50],
      [32, 50, ...Array(50).fill(1600), 1600, ...Array(50).fill(1)],
    ])
      yield* proposes(
        token,
        concat(["0xac9650d8", ...words.map((word) => pad(toHex(word)))]),
        `calls multicall on ${comp}`,
      )

    const timelock = yield* wait(() => chain.timelock())
    yield* watch(timelock, "timelock-scheduled")
    const upgrade = callData("upgradeToAndCall(address,bytes)", BOB, grant)
    yield* hear(
      () =>
        chain.send(
          timelock,
          "schedule(address,uint256,bytes,bytes32,bytes32,uint256)",
          token,
          0n,
          upgrade,
          zeroHash,
          zeroHash,
          7200n,
        ),
      /^warning: \S+ scheduled a call that upgrades \S+ to 0x7099…79C8 and calls grantRole\. It can run in 2 h, from 20.* UTC\. Sent by 0xf39F…2266$/,
    )

    // Compound's timelock takes the function as text.
    const compound = yield* wait(() => chain.deploy({ bytecode: EMITTER_BYTECODE }))
    yield* watch(compound, "timelock-scheduled")
    const queued = emitterCall({
      topics: [
        keccak256(toHex("QueueTransaction(bytes32,address,uint256,string,bytes,uint256)")),
        zeroHash,
        pad(token),
      ],
      data: encodeAbiParameters(parseAbiParameters("uint256, string, bytes, uint256"), [
        0n,
        "transfer(address,uint256)",
        `0x${transfer(499_000n).slice(10)}`,
        4_000_000_000n,
      ]),
    })
    yield* hear(
      send(compound, queued),
      /a call that transfers 499,000 "unverified COMP" .*, from 2096-10-02 07:06:40 UTC/,
    )
  }),
)
