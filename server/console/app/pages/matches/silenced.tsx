import { Link } from "wouter"
import type { OpenAlert } from "../../api/incidents.ts"
import { paths } from "../../shell/paths.ts"
import { Time } from "../../ui/values.tsx"

/** The sinks that hear no more of an open alert, and for how long. */
export const Silenced = ({ silences }: Pick<OpenAlert, "silences">) =>
  silences.map(({ until, sinks }) => (
    <p key={sinks.join()} className="muted">
      Silenced for {sinks.join(", ")}. The <Link href={paths.silences()}>silence</Link> ends <Time value={until} />.
    </p>
  ))
