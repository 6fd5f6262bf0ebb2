import { firstFew, type PresetAdvice, type PresetParameter } from "../../core/plugin/index.ts"

/* What the presets `funds-leaving` of all chains share. */

const MAX_LISTED = 5

export const TRUSTED: PresetParameter = {
  name: "trusted",
  description: "your own wallets, separated by commas; transfers to them do not count as losses",
  type: "address",
  many: true,
}

/** The inspections of a parameter with `many`. */
export const itemsOf = <A>(inspected: Readonly<Record<string, A>>, name: string): ReadonlyArray<A> =>
  Object.entries(inspected).flatMap(([path, item]) => (path.startsWith(`${name}.`) ? [item] : []))

/** A large transfer. Two with the same `occasion` may be parts of one theft. */
export interface Payout {
  readonly receiver: string
  readonly occasion: number
}

/** Alarms as payouts. Those within an hour of the receiver's first are one occasion. */
export const payoutsOf = (
  alarms: ReadonlyArray<{ readonly receiver: string | null | undefined; readonly seconds: number | null | undefined }>,
): ReadonlyArray<Payout> =>
  alarms.flatMap(({ receiver, seconds }) => {
    const first = alarms.find((one) => one.receiver === receiver)!.seconds
    return receiver ? [{ receiver, occasion: Math.floor(Math.abs((seconds ?? 0) - (first ?? 0)) / 3600) }] : []
  })

/**
 * Only a wallet of several occasions goes into a ready command. The receiver of one may be a thief, and any other contract
 * may pay a thief for what it gets.
 *
 * @param inspected the receivers, once the runtime has inspected them
 */
export const adviseTrusting = <A>(
  payouts: ReadonlyArray<Payout>,
  inspected: Readonly<Record<string, A>> | undefined,
  isWallet: (receiver: A) => boolean,
): PresetAdvice | null => {
  const frequent = Array.from(
    Map.groupBy(payouts, ({ receiver }) => receiver),
    ([receiver, own]) => ({ receiver, occasions: new Set(own.map(({ occasion }) => occasion)).size }),
  )
    .toSorted((a, b) => b.occasions - a.occasions)
    .slice(0, MAX_LISTED)
  if (frequent.length === 0) return null
  const wallets = frequent.filter(
    ({ receiver }) => inspected?.[receiver] !== undefined && isWallet(inspected[receiver]),
  )
  const regular = wallets.filter(({ occasions }) => occasions > 1).map(({ receiver }) => receiver)
  const listed = frequent.map(({ receiver, occasions }) => `${receiver} (${occasions > 1 ? "repeatedly" : "once"})`)
  const which = wallets.length === frequent.length ? "it" : wallets.map(({ receiver }) => receiver).join(" or ")
  const trusting = ` If ${which} is yours in every digit, add it to the value trusted, and transfers to it cause no alarm.`
  return {
    text: `Large parts of its funds lately went to ${listed.join(", ")}. If you do not know an address, that may have been a theft.${wallets.length === 0 ? "" : trusting}`,
    about: frequent.map(({ receiver }) => receiver),
    values: regular.length === 0 ? {} : { trusted: regular.join(",") },
  }
}

/**
 * Returns a caution that names the trusted receivers which are not known to be wallets; undefined if all are wallets.
 */
export const cautionAbout = <A extends { readonly address: string }>(
  trusted: ReadonlyArray<A>,
  isWallet: (receiver: A) => boolean,
): string | undefined => {
  const others = trusted.filter((one) => !isWallet(one)).map(({ address }) => address)
  if (others.length === 0) return undefined
  const [is, was] = others.length === 1 ? ["is", "was"] : ["are", "were"]
  return `${firstFew(others, 3)} ${is} trusted, but ${was} not recognised as a wallet. A pool, vault or router can pay a thief for your funds, and that causes no alarm. Trust only addresses that you alone control`
}
