import { it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, type Hex, maxUint160, maxUint256, parseAbiParameters, parseEther } from "viem"
import { concat, hashStruct, keccak256, pad, toHex, zeroHash } from "viem"
import { mnemonicToAccount } from "viem/accounts"
import { shortHex } from "../../../../../core/base/format.ts"
import { ACCOUNT } from "../../../../support/anvil.ts"
import permit2 from "../../../../support/contracts/Permit2.json" with { type: "json" }
import unusual from "../../../../support/contracts/Unusual.json" with { type: "json" }
import { callData, SAFE_VERSIONS } from "../../../../support/standard-contracts.ts"
import { wait } from "../../../../support/wait.ts"
import { startListening } from "./listening.ts"

/* Presets fire on what their names promise, also where a contract does not announce it in the usual way. */

const BOB = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const PERMIT2 = "0x000000000022D473030F116dDEE9F6B43aC78BA3"
const ONE = 10n ** 6n

/** With more transfers than a list of logs can hold. */
const buried = (to: Address, call: Hex) => ({ to, data: callData("amidTransfers(uint256,bytes)", 1001n, call) })

const nothing = async () => {}

it.live("each mint and each payment to a Safe is reported once", () =>
  Effect.gen(function* () {
    const { chain, watch, hear } = yield* startListening
    const token = yield* wait(() => chain.deploy(unusual.Minter))
    const mint =
      (tokens: bigint, ...events: Array<string>) =>
      () =>
        chain.send(
          token,
          "mint(uint256,bool,bool)",
          tokens * ONE,
          events.includes("Transfer"),
          events.includes("Issue"),
        )
    yield* watch(token, "large-mint", { amount: "1000" })
    const end = `(token ${shortHex(token)}), in a transaction by 0xf39F…2266. The limit is 1,000 USDT.`
    const ordinary = `critical: Minted: 1,000 USDT from the zero address to 0xf39F…2266 ${end}`
    yield* hear(mint(1000n, "Transfer"), ordinary)
    yield* hear(mint(1000n, "Transfer", "Issue"), ordinary)
    yield* hear(mint(1000n, "Issue"), `critical: Minted: 1,000 USDT issued ${end}`)
    const issue = callData("mint(uint256,bool,bool)", 1000n * ONE, false, true)
    yield* hear(() => chain.transact(buried(token, issue)), `critical: Minted: 1,000 USDT issued ${end}`)
    yield* hear(
      mint(1000n),
      /^critical: The supply is 5,000 USDT, was 4,000 USDT .*: 1,000 USDT were minted without a Transfer event, in a transaction by 0xf39F…2266\./,
    )
    yield* hear(() => mint(999n)().then(mint(999n, "Transfer")).then(mint(999n, "Issue")))
    yield* hear(() => mint(1000n, "Transfer")().then(mint(2000n)), ordinary, /2,000 USDT were minted without/)

    const mintAndBurn = (unlogged: bigint, burned: bigint, transfers: boolean, redeems: boolean) => () =>
      chain.send(token, "mintAndBurn(uint256,uint256,bool,bool)", unlogged * ONE, burned * ONE, transfers, redeems)
    yield* hear(() => chain.send(token, "sendToZero(uint256)", 5000n * ONE))
    yield* hear(mintAndBurn(999n, 2000n, true, true))
    for (const burned of [1n, 1000n, 3000n])
      yield* hear(mintAndBurn(1000n, burned, true, false), /: 1,000 USDT were minted without/)
    yield* hear(mintAndBurn(1000n, 500n, false, true), /: 1,000 USDT were minted without/)

    const payer = yield* wait(() => chain.safe("1.4.1"))
    yield* wait(() => chain.transact({ to: payer, value: parseEther("300") }))
    for (const [version, depth] of [
      ...SAFE_VERSIONS.map((one) => [one, "transaction"] as const),
      ["1.4.1", "any"] as const,
    ]) {
      const safe = yield* wait(() => chain.safe(version))
      yield* watch(safe, "deposits", { depth })
      yield* hear(
        async () => {
          await chain.execute(payer, safe, "0x", parseEther("100"))
          await chain.execute(payer, safe, "0x", 0n)
          await chain.execute(safe, safe, "0x", 5n)
          await chain.transact({ to: safe, value: parseEther("1") })
        },
        `info: Deposit: 100 ETH from ${shortHex(payer)} to ${shortHex(safe)}`,
        `info: Deposit: 1 ETH from 0xf39F…2266 to ${shortHex(safe)}`,
      )
    }
  }),
)

it.live("a wallet's unlimited approvals are warnings, and what strangers do is none", () =>
  Effect.gen(function* () {
    const { node, chain, watch, hear } = yield* startListening
    const [token, collection, odd, safe] = yield* wait(async () => {
      await node.client.setCode({ address: PERMIT2, bytecode: permit2.code as Hex })
      return [
        await chain.token(),
        await chain.deploy("Collection"),
        await chain.deploy(unusual.Minter),
        await chain.safe("1.3.0"),
      ] as const
    })
    for (const wallet of [ACCOUNT, safe]) yield* watch(wallet, "unlimited-approval")
    const approval = (value: bigint) => callData("approve(address,uint256)", BOB, value)
    const approve = (value: bigint) => () => chain.transact({ to: token, data: approval(value) })
    const byBob = (to: Address, data: Hex, status?: string) => () => chain.transact({ account: BOB, to, data }, status)
    const lets = '0xf39F…2266 lets 0x7099…79C8 spend unlimited "unverified USD"'
    yield* hear(approve(10n ** 9n * ONE))
    for (const value of [2n ** 255n - 1n, 10n ** 40n + 7n, 2n ** 96n - 1n])
      yield* hear(
        approve(value),
        `warning: Approval on ${shortHex(token)}: ${lets}. This holds until the owner revokes it.`,
      )
    yield* hear(
      () => chain.execute(safe, token, approval(maxUint256)),
      /^warning: .* unlimited "unverified USD", in a transaction by/,
    )
    const forAll = (isOn: boolean) => () => chain.send(collection, "setApprovalForAll(address,bool)", BOB, isOn)
    yield* hear(() => forAll(true)().then(forAll(false)), /^warning: .* lets 0x7099…79C8 move all its tokens\. This/)

    const allow = (value: bigint) =>
      chain.send(PERMIT2, "approve(address,address,uint160,uint48)", token, BOB, value, 2 ** 48 - 1)
    yield* hear(
      () => allow(ONE).then(() => allow(maxUint160)),
      `warning: Approval on Permit2: ${lets} (token ${shortHex(token)}) with no end.`,
    )
    const details = { token, amount: maxUint160, expiration: 4e9, nonce: 0 }
    const signed = hashStruct({
      types: {
        PermitSingle: [
          { name: "details", type: "PermitDetails" },
          { name: "spender", type: "address" },
          { name: "sigDeadline", type: "uint256" },
        ],
        PermitDetails: parseAbiParameters("address token, uint160 amount, uint48 expiration, uint48 nonce"),
      },
      primaryType: "PermitSingle",
      data: { details, spender: BOB, sigDeadline: maxUint256 },
    })
    // The code holds the domain of the address at which it was built.
    const { data: domain } = yield* wait(() => node.client.call({ to: PERMIT2, data: callData("DOMAIN_SEPARATOR()") }))
    const anvilAccount = mnemonicToAccount(`${"test ".repeat(11)}junk`)
    const signature = yield* wait(() => anvilAccount.sign({ hash: keccak256(concat(["0x1901", domain!, signed])) }))
    const permit = "permit(address,((address,uint160,uint48,uint48),address,uint256),bytes)"
    yield* hear(
      byBob(PERMIT2, callData(permit, ACCOUNT, [Object.values(details), BOB, maxUint256], signature)),
      `warning: Permit on Permit2: ${lets} (token ${shortHex(token)}) until 2096-10-02 07:06:40 UTC, in a transaction by 0x7099…79C8.`,
    )

    for (const wallet of [ACCOUNT, safe]) {
      const forge = byBob(odd, callData("permit(address,address,uint256)", wallet, BOB, maxUint256))
      yield* hear(() => forge().then(forge), /^info: .* or the token is forged\.$/)
    }
    yield* hear(() => chain.send(odd, "spend(address,address,uint256)", ACCOUNT, BOB, ONE))
    const unround = callData("permit(address,address,uint256)", ACCOUNT, BOB, 10n ** 40n + 7n)
    yield* hear(() => chain.transact(buried(odd, unround)), /^warning: .* spend unlimited "unverified USDT"/)

    for (const preset of ["unlimited-approval", "failed-calls"]) yield* watch(token, preset)
    yield* hear(byBob(token, approval(maxUint256)), /^info: .* unlimited USD/)
    yield* hear(byBob(token, callData("unpause()"), "reverted"), /^info: Failed call of unpause on \S+ by 0x7099/)
  }),
)

it.live("a feed becomes stale in any unit of time, and a share's price is followed across gaps", () =>
  Effect.gen(function* () {
    const { node, chain, resources, watch, hear } = yield* startListening
    const pass = (seconds: number) => () => node.client.increaseTime({ seconds })
    const feed = yield* wait(() => chain.deploy(unusual.DatedFeed))
    const update =
      (ahead: bigint, perSecond = 1n) =>
      () =>
        chain.send(feed, "update(uint256,uint256)", ahead, perSecond)
    yield* wait(update(0n))
    yield* watch(feed, "feed-stale", { max_age: "10m" })
    const resolved = /: Resolved after .*: The feed was updated\. Its answer is 25\.$/
    for (const perSecond of [10n ** 3n, 10n ** 6n, 10n ** 9n, 1n]) {
      yield* hear(pass(600), /^critical: No update for 1\d min; the limit is 10 min\. Its answer is 25\.$/)
      yield* hear(update(0n, perSecond), resolved)
    }
    yield* hear(update(3600n), /^critical: The last update is dated \d\d min in the future/)
    yield* hear(pass(3600))
    yield* hear(update(0n), resolved)

    const stale = (yield* resources.monitors).find(({ id }) => id.endsWith("feed-stale"))
    const token = yield* wait(() => chain.token("GOLD"))
    const vault = yield* wait(() => chain.deploy("Vault", "address", token))
    const change =
      (verb: string, tokens: bigint, of: Address = vault) =>
      () =>
        chain.send(token, `${verb}(address,uint256)`, of, tokens * ONE)
    const deposit = (tokens: bigint) => () => chain.send(vault, "deposit(uint256,address)", tokens * ONE, ACCOUNT)
    yield* wait(change("mint", 100_000n, ACCOUNT))
    yield* wait(() => chain.send(token, "approve(address,uint256)", vault, maxUint256))
    yield* watch(vault, "share-price-fell", { percent: "0%" })
    yield* watch(vault, "share-price-rose")
    yield* resources.deleteMonitor(stale!.id, { discard: true })
    yield* hear(deposit(10_000n))
    yield* hear(
      change("burn", 188n),
      /^critical: The share price of \S+ fell 1\.88 % in .*, from 1 GOLD to 0\.9812 GOLD, .*by 0xf39F…2266\.$/,
    )
    yield* hear(nothing)
    yield* hear(change("burn", 812n), /New since .* fell 10 %/)
    yield* hear(pass(4000), /No further change/)

    // While its token reverts, the vault has no price.
    const code = yield* wait(() => node.client.getCode({ address: token }))
    const setCode = (bytecode: Hex) => node.client.setCode({ address: token, bytecode })
    const slot = keccak256(concat([pad(vault), zeroHash]))
    yield* hear(() => setCode("0x60006000fd"))
    yield* wait(() => node.client.setStorageAt({ address: token, index: slot, value: pad(toHex(4500n * ONE)) }))
    yield* hear(() => setCode(code!), /fell 50 % in .*, from 0\.9 GOLD to 0\.45 GOLD/)
    yield* hear(pass(4000), /No further change/)

    yield* hear(change("mint", 45n))
    yield* hear(change("mint", 4455n), /^critical: The share price of \S+ rose 100 %/)
  }),
)
