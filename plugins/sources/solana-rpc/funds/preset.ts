import type { JsonObject, MonitorDraft, Preset } from "../../../../core/plugin/index.ts"
import { formatAmount, formatDuration } from "../../../../core/plugin/index.ts"
import { isCritical, isNews, LEVELS, LONG_WINDOW, passesBy } from "../../../shared/fall-levels.ts"
import { limitsOf } from "../../../shared/fall-limits.ts"
import { draftsFrom, EXCLUDE, INCIDENT_COMMENT, levelParameters, type Values } from "../../../shared/preset-values.ts"
import { adviseTrusting, cautionAbout, itemsOf, payoutsOf, TRUSTED } from "../../../shared/trusted.ts"
import { shortAddress } from "../../../shared/worded-values.ts"
import { SOL_DECIMALS } from "../address.ts"
import { associatedAccount } from "../associated-accounts.ts"
import { type Facts, idPart, type Inspected, unlessMint } from "../inspect.ts"
import { MAX_WINDOW_DAYS } from "../selector.ts"
import type { Token } from "./holdings.ts"
import { describeToken } from "./new-tokens.ts"
import { DOLLARS, WRAPPED_SOL } from "./tokens.ts"
import type { FundsEvent } from "./wording.ts"

/**
 * The amount of SOL that counts as dust. A tenth of a SOL covers thousands of fees, or the rent of 49 token accounts.
 */
const SOL_DUST = 10n ** 8n

/** SOL or a token. */
interface Asset {
  readonly variant: string
  readonly label: string
  readonly keys: JsonObject
  readonly decimals: number
  readonly dust: bigint
  readonly token?: Token
  readonly delegated: Token["delegated"]
}

const dustOf = ({ mint, decimals }: Token): bigint => {
  const one = 10n ** BigInt(decimals)
  return WRAPPED_SOL.has(mint) ? SOL_DUST : DOLLARS.has(mint) ? one * 10n : one / 1000n
}

const tokenAsset = (token: Token, owner: JsonObject): Asset => ({
  // Long enough that nobody can make a mint which begins like another.
  variant: token.mint.slice(0, 16).toLowerCase(),
  label: DOLLARS.get(token.mint) ?? `Token ${shortAddress(token.mint)}`,
  keys: { ...owner, mint: token.mint, account: token.accounts },
  decimals: token.decimals,
  dust: dustOf(token),
  token,
  delegated: token.delegated,
})

const assetsOf = (
  { address: owner, facts }: Inspected,
  mints: ReadonlyArray<Inspected>,
  values: Values,
): ReadonlyArray<Asset> => {
  const { all, watched } = facts.holdings
  if (facts.kind === "token-account") {
    if (mints.length > 0) values.refuse("tokens", "cannot be given for a token account, which holds one token")
    return watched.map((token) => tokenAsset(token, {}))
  }
  const given = mints.flatMap((inspected): ReadonlyArray<Token> => {
    const {
      address: mint,
      facts: { decimals, program },
    } = inspected
    if (program === undefined) {
      values.problems.push({ path: "tokens", message: `${unlessMint(inspected)}; check the address and the network` })
      return []
    }
    const held = all.find((token) => token.mint === mint)
    return [held ?? { mint, decimals, amount: 0n, accounts: [associatedAccount(owner, mint, program)] }]
  })
  const tokens = [...new Map([...watched, ...given].map((token) => [token.mint, token])).values()]
  const wrapped = tokens.flatMap(({ mint, accounts }) => (WRAPPED_SOL.has(mint) ? accounts : []))
  const delegated = tokens.flatMap((token) => (WRAPPED_SOL.has(token.mint) && token.delegated) || [])
  const keys = { owner, ...(wrapped.length > 0 && { account: wrapped }) }
  return [
    { variant: "coin", label: "SOL", keys, decimals: SOL_DECIMALS, dust: SOL_DUST, delegated },
    ...tokens.filter(({ mint }) => !WRAPPED_SOL.has(mint)).map((token) => tokenAsset(token, { owner })),
  ]
}

const PERCENT = `${LEVELS.warning}`

const STEP = { loss: "loss", before: "(balance - change)", after: "balance", highest: "highest.value" }

const isWallet = ({ facts }: Inspected): boolean => facts.hasKey === true

/**
 * The preset that reports SOL and tokens leaving a wallet. Burning counts as a loss, so to burn a spam token without an
 * alarm, delete its monitor first.
 */
export const fundsLeaving: Preset<Facts> = {
  name: "funds-leaving",
  description: "A wallet or token account loses a large part of its SOL or of a token.",
  parameters: [
    ...levelParameters("fall", PERCENT, "20 warns and 50 is critical"),
    {
      name: "tokens",
      description: "the mints of further tokens to watch, separated by commas",
      type: "address",
      many: true,
    },
    EXCLUDE,
    { ...TRUSTED, inSelector: ["trusted"] },
  ],
  essential: true,
  advise: (_, fired, inspected) =>
    adviseTrusting(
      payoutsOf(
        (fired as ReadonlyArray<FundsEvent>).map(({ receiver, block }) => ({ receiver, seconds: block.timestamp })),
      ),
      inspected,
      isWallet,
    ),
  holdingOf: (monitor) => {
    const token = monitor.selector["mint"] as string | undefined
    return { asset: token === undefined ? "SOL" : (DOLLARS.get(token) ?? "tokens"), token, ...limitsOf(monitor) }
  },
  misfit: ({ address, facts: { kind } }) =>
    kind === "mint" || kind === "program" ? `${address} is a ${kind}, not a wallet` : null,
  generate: (holder, written, inspected) =>
    draftsFrom(written, (values) => {
      const { shown, isReachedBy } = values.percent("percent", 100, PERCENT)
      const window = values.duration("window", MAX_WINDOW_DAYS)
      const trusted = itemsOf(inspected, "trusted").map(({ address }) => address)
      const excluded = new Set(itemsOf(inspected, EXCLUDE.name).map(({ address }) => address))
      const assets = assetsOf(holder, itemsOf(inspected, "tokens"), values).filter(
        ({ token }) => token === undefined || !excluded.has(token.mint),
      )
      return assets.map(({ variant, label, keys, decimals, dust, token, delegated }): MonitorDraft => {
        const least = `units('${formatAmount(dust, decimals)}', ${decimals})`
        const isLarge = (loss: string) => `${loss} > ${least} && ${isReachedBy(loss, "highest.value")}`
        const hasLevels = values.text("percent") === undefined && !token?.warnsOnly
        const isDrained =
          hasLevels && window.ms < LONG_WINDOW.ms
            ? ` || peaks.exists(p, p.fall > ${least} && ${passesBy("highest.fall")(isCritical)})`
            : ""
        const predicate = isLarge("highest.fall") + isDrained
        // Monitors from before 0.5.0 have a single level, and must keep their updates when they are generated again.
        const gate = hasLevels
          ? {
              repeatWhen: isNews({ ...STEP, dust: least }, isReachedBy),
              criticalWhen: isCritical("highest.fall", "highest.value") + isDrained,
            }
          : {
              resolves: `!(${isLarge("highest.fall * 2")})`,
              repeatWhen: `percent / 20 > worst_percent / 20 || (${isLarge("loss")}) || (loss > ${least} && loss >= balance)`,
            }
        return {
          id: `${idPart(holder)}-funds-leaving-${variant}`,
          title: `${label} is leaving ${holder.labels?.[holder.address] ?? shortAddress(holder.address)}`,
          caution: cautionAbout(itemsOf(inspected, "trusted"), isWallet),
          severity: hasLevels || token?.warnsOnly ? "warning" : "critical",
          upkeep: {
            reveals: "outflow",
            covers: token && [describeToken(token)],
            warnsOnly: token?.warnsOnly,
            mustName: delegated,
          },
          message: "{{ message.text }}",
          selector: {
            kind: "funds",
            ...keys,
            window: window.text,
            ...(isDrained && { long_window: LONG_WINDOW.text }),
            ...(trusted.length > 0 && { trusted }),
          },
          predicate,
          gate: { type: "edge", ...gate, incident: holder.address },
          comments: {
            selector: "Moves between the owner's accounts do not count, nor do transfers to addresses under trusted.",
            predicate: `A fall of ${shown} within ${formatDuration(window.ms)}, at once or in steps, unless it is only dust.${isDrained && " So is a slow drain within a day."}`,
            gate: hasLevels
              ? `One alert for as long as the fall is in the window. Another large step is reported again. A fall of 50 % is critical. ${INCIDENT_COMMENT}`
              : `One alert until the fall in the window is below half the limit. Each further fifth or large step is reported. ${INCIDENT_COMMENT}`,
          },
        }
      })
    }),
}
