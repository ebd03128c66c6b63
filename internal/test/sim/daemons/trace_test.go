package daemons

import (
	"context"
	"fmt"
	"log/slog"
)

// logger writes what a daemon tells of its services into the diary.
type logger struct {
	w    *world
	node string
}

func (l *logger) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (l *logger) WithAttrs([]slog.Attr) slog.Handler               { return l }
func (l *logger) WithGroup(string) slog.Handler                    { return l }

// Handle takes the events of services only: the world knows the rest itself.
func (l *logger) Handle(_ context.Context, r slog.Record) error {
	said := map[string]string{}
	r.Attrs(func(a slog.Attr) bool {
		said[a.Key] = a.Value.String()
		return true
	})
	if r.Message == "event" && (said["kind"] == "service" || said["kind"] == "daemon") {
		level := ""
		if r.Level > slog.LevelInfo {
			level = r.Level.String() + ": "
		}
		l.w.say("   %s: %s%s %s, %s: %s", l.node, level, said["what"], said["subject"], said["code"], said["detail"])
	} else if r.Level >= slog.LevelWarn {
		l.w.say("   %s: %s %s", l.node, r.Message, fmt.Sprint(said))
	}
	return nil
}
