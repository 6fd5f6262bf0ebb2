import { formatAmount, type Preset, shortHex } from "../../../../core/plugin/index.ts"
import { isNews, LEVELS, LONG_WINDOW } from "../../../shared/fall-levels.ts"
import { EXCLUDE, INCIDENT_COMMENT, levelParameters } from "../../../shared/preset-values.ts"
import { adviseTrusting, cautionAbout, itemsOf, payoutsOf, TRUSTED } from "../../../shared/trusted.ts"
import { withDeclared } from "../inspection/holdings/holdings.ts"
import { dustOf, type Token, upkeepOf } from "../inspection/holdings/tokens.ts"
import { worthOf } from "../inspection/holdings/worth.ts"
import type { Facts, Inspected } from "../inspection/inspect.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import type { Sample } from "../wording/event.ts"
import { cashLevels, type Holding, holdingLevels, type Levels } from "./critical-falls.ts"
import { holdingOf } from "./guarded-holding.ts"
import { GATE_COMMENT, OFTEN, watchingWindow } from "./moves.ts"
import { COIN_DECIMALS, type Draft, idPart, isWallet, labelOf, preset, unitOf } from "./preset.ts"
import { totalAssetsMonitors } from "./total-assets.ts"

/** The amount of coin that counts as dust. A hundredth of a coin covers the fees of a wallet that is nearly empty. */
const COIN_DUST = 10n ** 16n

const PERCENT = `${LEVELS.warning}`

interface Asset extends Holding {
  readonly label: string
  readonly dust: bigint
  readonly token?: Token
}

const coinOf = ({ address, facts }: Inspected): Asset => ({
  variant: "coin",
  label: facts.holdings.coin ?? "Coin",
  read: { balance: address },
  decimals: COIN_DECIMALS,
  dust: COIN_DUST,
  worth: worthOf(facts.holdings.coin),
})

const assetsOf = (holder: Inspected, tokens: ReadonlyArray<Token>): ReadonlyArray<Asset> =>
  Array.from(new Map(tokens.map((token) => [token.address, token])).values(), (token) => {
    const { address, symbol, decimals } = token
    // A token can be deployed at an address that begins and ends like that of another.
    const isFirst = tokens.find((other) => idPart(other) === idPart(token))!.address === address
    return {
      variant: isFirst ? idPart(token) : address.slice(2).toLowerCase(),
      label: symbol ?? `Token ${shortHex(address)}`,
      read: {
        address,
        function: "function balanceOf(address owner) view returns (uint256)",
        args: [holder.address],
        ...(decimals === null
          ? { unit: "units" }
          : { decimals, unit: `${token.warnsOnly ? "unverified " : ""}${unitOf(token)}` }),
      },
      decimals: decimals ?? 0,
      dust: dustOf(token),
      worth: decimals !== null && holder.facts.holdings.major.includes(address) ? worthOf(symbol) : null,
      token,
    }
  })

const advise: Preset<Facts>["advise"] = ({ facts }, fired, inspected) => {
  const alarms = (fired as ReadonlyArray<Sample>).map(({ outflow, block }) => ({
    receiver: outflow?.to,
    seconds: block?.timestamp,
  }))
  const payouts = [...facts.holdings.payouts, ...payoutsOf(alarms)]
  return adviseTrusting(
    payouts.filter(({ receiver }) => receiver !== ZERO_ADDRESS),
    inspected,
    isWallet,
  )
}

export const fundsLeaving = preset({
  name: "funds-leaving",
  description: "A wallet or contract loses a large part of its balance of the native token or another token.",
  parameters: [
    ...levelParameters("fall", PERCENT, "20 warns and 50 is critical"),
    OFTEN,
    {
      name: "tokens",
      description: "further tokens or NFT collections to watch, separated by commas",
      type: "address",
      many: true,
    },
    EXCLUDE,
    { ...TRUSTED, inSelector: ["reads", "balance", "trusted"] },
  ],
  essential: true,
  reveals: "outflow",
  advise,
  holdingOf,
  misfit: () => null,
  generate: (holder, values, inspected) => {
    const { shown, isReachedBy } = values.percent("percent", 100, PERCENT)
    const { within, windowMs, maxReads, draftOf } = watchingWindow(values)
    const trusted = [...new Set(itemsOf(inspected, "trusted").map(({ address }) => address))]
    const given = itemsOf(inspected, "tokens")
    for (const { address } of given.filter(({ facts }) => !facts.hasBalances)) {
      const message = `${address} does not answer balanceOf(), so it is no token; check the address and the network`
      values.problems.push({ path: "tokens", message })
    }
    const tokens = withDeclared(
      holder.facts.holdings,
      given.map(({ address, facts }) => ({ ...facts, address })),
    )
    const step = `previous.reads.balance - reads.balance${trusted.length === 0 ? "" : " - trusted.balance"}`
    const steps = {
      loss: step,
      before: "previous.reads.balance",
      after: "reads.balance",
      highest: "highest.balance.value",
    }
    const caution = cautionAbout(itemsOf(inspected, "trusted"), isWallet)
    const assets = [coinOf(holder), ...assetsOf(holder, tokens)]
    const { pooled } = holder.facts
    const levelsOf = (asset: Asset, dust: string): Levels => {
      const scope = { dust, hasLongWindow: windowMs < LONG_WINDOW.ms, capacity: Math.max(0, maxReads - 1) }
      const isCash = pooled?.asset === (asset.token?.address.toLowerCase() ?? null)
      return isCash && scope.capacity > 0
        ? cashLevels(holder.address, pooled!, asset, scope)
        : holdingLevels(asset, assets, scope)
    }
    const excluded = new Set(itemsOf(inspected, EXCLUDE.name).map(({ address }) => address))
    const wanted = assets.filter(({ token }) => token === undefined || !excluded.has(token.address))
    const balances = wanted.map((asset): Draft => {
      const { variant, label, read, decimals, dust, token } = asset
      const least = `units('${formatAmount(dust, decimals)}', ${decimals})`
      const levels = values.text("percent") === undefined && !token?.warnsOnly ? levelsOf(asset, least) : null
      const isDrained = levels?.isDrained ?? null
      const inWindow = `highest.balance.fall > ${least} && ${isReachedBy("highest.balance.fall", "highest.balance.value")}`
      const hasFallen = isDrained === null ? inWindow : `(${inWindow} || ${isDrained})`
      const { selector, ...shared } = draftOf({
        balance: { ...read, ...(trusted.length > 0 && { trusted }) },
        ...levels?.reads,
      })
      const { reads, ...keys } = selector
      return {
        variant,
        title: `${label} is leaving ${labelOf(holder)}${token?.isUnverified ? " (unverified token)" : ""}`,
        ...shared,
        selector: { ...keys, ...(isDrained !== null && { long_window: LONG_WINDOW.text }), reads: reads! },
        ...((levels !== null || token?.warnsOnly) && { severity: "warning" }),
        caution,
        upkeep: token && upkeepOf(token),
        predicate: `has(highest.balance) && ${hasFallen}`,
        gate: {
          type: "edge",
          resolves: `has(highest.balance) && !(${hasFallen})`,
          repeatWhen: `has(previous.reads.balance) && ${isNews({ ...steps, dust: least }, isReachedBy)}`,
          ...(levels !== null && { criticalWhen: levels.criticalWhen }),
          incident: holder.address,
        },
        comments: {
          selector:
            "The balance itself is read, so funds cannot leave unseen. Transfers to the read's trusted addresses do not count.",
          predicate: `A fall of ${shown} ${within}, at once or in steps, unless it is only dust.${isDrained === null ? "" : " So is a slow drain within a day."}`,
          gate: [GATE_COMMENT, ...(levels === null ? [] : [levels.comment]), INCIDENT_COMMENT].join(" "),
        },
      }
    })
    const cash = wanted.find(({ token }) => token !== undefined && token.address.toLowerCase() === pooled?.asset)
    const withTrusted = cash && { ...cash, read: { ...cash.read, ...(trusted.length > 0 && { trusted }) } }
    const hasLongWindow = values.text("percent") === undefined && windowMs < LONG_WINDOW.ms
    const limits = { shown, isReachedBy, within, maxReads, draftOf, hasLongWindow }
    return [...balances, ...totalAssetsMonitors(holder, limits, withTrusted)]
  },
})
