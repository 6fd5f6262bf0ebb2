import { RELEASES, takesTurns } from "../../released/releases.ts"
import { hasTodaysTables } from "../../released/tables.ts"
import { testClusterWith } from "./mixed-releases.ts"

for (const release of RELEASES.filter(hasTodaysTables)) if (!takesTurns(release)) testClusterWith(release)
