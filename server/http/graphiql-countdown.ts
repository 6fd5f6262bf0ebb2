import { Clock, Context, Effect } from "effect"

/** When the devnet reorganises next, in ms since 1970. Null outside the `devnet` command. */
export const ReorgSchedule = Context.Reference<{ dueAt: number } | null>("blockwatcher/ReorgSchedule", {
  defaultValue: () => null,
})

export const announceReorg = Effect.fnUntraced(function* (inMs: number) {
  const schedule = yield* ReorgSchedule
  if (schedule !== null) schedule.dueAt = (yield* Clock.currentTimeMillis) + inMs
})

/** A header of the devnet's page: the seconds until the next reorg. */
export const COUNTDOWN_HEADER = "blockwatcher-next-reorg"

/** Shows a countdown while the Retractions tab is open. A comment in the tab would go stale, as browsers store tabs. */
export const COUNTDOWN = `<style>
#reorg{position:fixed;right:32px;bottom:32px;z-index:9;padding:10px 16px;border-radius:8px;background:#3b4b68;color:#fff;font:15px Roboto,sans-serif}
#reorg:empty{display:none}
</style><script type="module">
const note = Object.assign(document.createElement("div"), { id: "reorg", role: "timer" })
document.body.append(note)
const text = async () => {
  if (document.hidden || !document.querySelector(".graphiql-tab-active")?.textContent.includes("Retractions")) return ""
  const { headers } = await fetch(location.pathname, { method: "HEAD", headers: { accept: "text/html" }, cache: "no-store" })
  const seconds = headers.get("${COUNTDOWN_HEADER}")
  return seconds === null ? "" : "The next reorg is due " + (seconds > 0 ? "in " + seconds + " s" : "now")
}
const update = async () => {
  note.textContent = await text().catch(() => "")
  setTimeout(update, 500)
}
update()
</script>`
