// The suite `slow` runs these tests at their larger size.
import "./harm.extended.test.ts"
