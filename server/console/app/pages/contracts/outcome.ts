/* Saving a watch only stores it. Its monitors are derived afterwards, and may refuse a value or hold it back. */
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { refresh } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { formatLocalTime } from "../../ui/time-field.tsx"
import { toast } from "../../ui/toast.tsx"
import { sentence } from "../../ui/values.tsx"
import { isAt, type Place } from "./watch.ts"

const OUTCOME = graphql(`
  query TuningOutcome($id: ID!) {
    watch(id: $id) {
      addresses {
        network
        address
        name
        error
        deriving
        heldUntil
      }
    }
  }
`)

type Outcome = NonNullable<ResultOf<typeof OUTCOME>["watch"]>["addresses"][number]

/** The server derives once a second. An address that needs its node first can take much longer. */
const POLLS = { count: 20, ms: 500 }

const waitForOutcomes = async (id: string, place: Place | undefined): Promise<ReadonlyArray<Outcome>> => {
  for (let poll = 1; ; poll++) {
    await new Promise((resolve) => setTimeout(resolve, POLLS.ms))
    const { watch } = await request(OUTCOME, { id })
    const outcomes = (watch?.addresses ?? []).filter((one) => place === undefined || isAt(one, place))
    if (poll === POLLS.count || outcomes.every(({ deriving, error }) => !deriving || error !== null)) return outcomes
  }
}

const nameOf = ({ name, address }: Outcome): string => name ?? address

/** Says what has become of the choices that were saved for a watch, or for one of its addresses. */
export const tellOutcome = async (id: string, place: Place | undefined): Promise<void> => {
  toast("Saved. Waiting for the monitors…", "neutral")
  const outcomes = await waitForOutcomes(id, place).catch(() => null)
  void refresh()
  const failed = outcomes?.find(({ error }) => error !== null)
  const held = outcomes?.find(({ heldUntil }) => heldUntil !== null)
  if (failed !== undefined) toast(`Saved, but check ${nameOf(failed)}. ${sentence(failed.error!)}`, "bad")
  else if (held !== undefined) {
    const end = formatLocalTime(Date.parse(held.heldUntil!))
    const why = "so that it does not report the same change twice"
    toast(`Saved. A monitor of ${nameOf(held)} keeps its former limits until ${end} at the latest, ${why}.`, "warning")
  } else if (outcomes === null || outcomes.some(({ deriving }) => deriving))
    toast("Saved, but the monitors have not followed yet. They keep their former limits until they do.", "warning")
  else toast("Saved. The monitors have the new choices.")
}
