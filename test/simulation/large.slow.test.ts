// The suite `slow` runs these tests at their larger size.
import "./large.extended.test.ts"
