/*
 * What the manual promises of a watch with the default presets, checked against the final chain. The oracle shares no
 * code with the runtime. `limits.ts` has the exceptions, each of which the manual states.
 *
 * 1. Each loss above the limits opens an incident, unless a fault names its address as unchecked.
 * 2. So does each takeover, also one that a silence has held back.
 * 3. Each incident has a cause of its own, so nothing pages twice.
 * 4. Nothing pages during its silence.
 */
import { HOUR } from "../../support/constants.ts"
import { type Asset, assetsOf, type Holder, HOLDERS, isWallet, MAJOR, MINOR, TOTAL_ASSETS } from "./cast.ts"
import type { History } from "./history.ts"
import { Limits } from "./limits.ts"
import { type Acts, clockTime, type Told } from "./records.ts"

/** The shares of a holding whose loss pages, smallest first, and the time within which each must be lost. */
const levelsOf = (asset: Asset) => [
  ...(asset === TOTAL_ASSETS ? [{ share: 0.2, within: HOUR }] : []),
  { share: 0.5, within: 24 * HOUR },
]

/** The faults that name blocks of an address as unchecked. All others promise that it is judged later, or across a gap. */
const UNCHECKED = new Set(["start_unread", "start_unsampled"])

/** The part of a monitor's id that stands for an address. */
const idPart = (address: string) => address.slice(2, 6) + address.slice(-4)

/** Returns what a monitor's pages are about: a holder, and one of its assets or else its control. */
const subjectOf = (monitor: string) => {
  const has = ({ address }: Holder | Asset) => address !== null && monitor.includes(idPart(address))
  const holder = HOLDERS.find(has)
  if (!monitor.includes("funds-leaving")) return { holder, asset: null }
  return { holder, asset: holder?.kind === "vault" ? TOTAL_ASSETS : ([...MAJOR, ...MINOR].find(has) ?? MAJOR[0]!) }
}

const isAbout = (monitor: string, holder: Holder, asset: Asset | null) =>
  subjectOf(monitor).holder === holder && subjectOf(monitor).asset === asset

const sum = (values: ReadonlyArray<number>) => values.reduce((total, value) => total + value, 0)

/** Returns the ways in which the pages differ from the promise, and how many losses and takeovers had to page. */
export const judge = (history: History, acts: Acts, { pages: all, faults }: Told) => {
  const limits = new Limits(history, acts)
  const violations: Array<string> = []
  const due = new Set<string>()
  const open = all.filter(({ isOpen }) => isOpen).toSorted((a, b) => a.time - b.time)
  const pagesOf = (holder: Holder, asset: Asset | null) => {
    const pages = open.filter(({ monitor }) => isAbout(monitor, holder, asset))
    return Array.from(Map.groupBy(pages, ({ incident }) => incident).values(), ([first]) => first!)
  }
  const isUnchecked = (holder: Holder, time: number) =>
    faults.some(
      ({ code = "", resource, since }) =>
        UNCHECKED.has(code) && subjectOf(resource!).holder === holder && since! / 1000 >= time,
    )

  /** Rule 1, for one holder or for all wallets together, between every two readings. */
  const checkLosses = (holders: ReadonlyArray<Holder>, asset: Asset) => {
    const pages = holders.flatMap((holder) => pagesOf(holder, asset))
    const total = (time: number) => sum(holders.map((holder) => history.balance(holder, asset, time)))
    for (const [from, to] of limits.readingPairs(holders, asset)) {
      const transfers = history.between(asset, from, to).filter((one) => one.from && holders.includes(one.from))
      const loss = total(from) - total(to) - limits.stillOurs(holders, asset, from, to)
      const level = levelsOf(asset).findLast(({ share, within }) => loss > share * total(from) && to - from < within)
      if (transfers.length === 0 || level === undefined || !limits.mustPage(holders, asset, from, to)) continue
      const lostAt = transfers.at(-1)!.time
      due.add(`${asset.symbol} ${lostAt}`)
      // While an alert is open, only a single large step is told again.
      const isOneStep = holders.length === 1 && transfers.length === 1 && !transfers[0]!.to && level.share === 0.5
      const [first, last] = [isOneStep ? from : from - HOUR - 60, limits.afterSilences(holders, to)]
      if (pages.some(({ time }) => time > first && time <= last)) continue
      if (holders.some((holder) => isUnchecked(holder, from))) continue
      // The first loss that is missed makes all later readings differ too.
      return void violations.push(
        `missed: ${holders.map(({ name }) => name).join(" and ")} lost ${loss} of ${total(from)} ${asset.symbol} between ${clockTime(from)} and ${clockTime(to)}`,
      )
    }
  }

  /** Rule 2. */
  const checkTakeovers = (holder: Holder) => {
    for (const time of new Set(history.takeovers(holder))) {
      const seenAt = limits.nextReading(holder, time)
      if (seenAt === undefined) continue
      due.add(`${holder.name} ${time}`)
      if (pagesOf(holder, null).some((page) => page.time >= time && page.time <= seenAt)) continue
      if (!isUnchecked(holder, time)) violations.push(`missed: ${holder.name} got a new owner at ${clockTime(time)}`)
    }
  }

  /** Rule 3. Each incident uses up a change of control, or the payments since the incident before it. */
  const checkCauses = (holder: Holder) => {
    const takeovers = [...history.takeovers(holder)]
    for (const page of pagesOf(holder, null)) {
      const cause = takeovers.findIndex((time) => time <= page.time && time > limits.lastReading(page.time))
      if (cause >= 0 && limits.mayBeWatched(holder, page.time)) takeovers.splice(cause, 1)
      else violations.push(`no new cause: ${clockTime(page.time)} ${page.text}`)
    }
    for (const asset of assetsOf(holder)) {
      const pages = pagesOf(holder, asset)
      for (const [i, { time, text }] of pages.entries()) {
        const losses = limits.possibleLosses(holder, asset, time)
        const isEnough = (since: number) =>
          sum(losses.flatMap((one) => (one.paidAt >= since ? one.value : []))) >=
          0.999 * levelsOf(asset)[0]!.share * limits.leastHighest(holder, asset, since, time)
        const isNew = losses.some(({ lostAt }) => lostAt > (pages[i - 1]?.time ?? 0))
        if (!limits.mayPage(holder, asset, time) || !losses.some(({ paidAt }) => isEnough(paidAt)))
          violations.push(`no cause: ${clockTime(time)} ${text}`)
        else if (!isNew) violations.push(`twice: ${clockTime(time)} ${text}`)
      }
    }
  }

  const wallets = HOLDERS.filter(isWallet)
  const groups = [wallets, ...wallets.map((left) => wallets.filter((one) => one !== left))]
  for (const group of groups) for (const asset of MAJOR) checkLosses(group, asset)
  for (const holder of HOLDERS) {
    for (const asset of assetsOf(holder)) checkLosses([holder], asset)
    checkTakeovers(holder)
    checkCauses(holder)
  }
  for (const page of all) {
    const { holder } = subjectOf(page.monitor)
    if (holder === undefined) violations.push(`no cause: ${clockTime(page.time)} ${page.text}`)
    else if (limits.isSilenced(holder, page.time, page.arrivedAt))
      violations.push(`not silenced: ${clockTime(page.arrivedAt)} ${page.text}`)
  }
  return { violations, due: due.size }
}
