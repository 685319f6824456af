# These functions stand in for the guides' programs that need other machines. The directory machines/HOST is a host's
# home, and its subdirectory etc is /etc/holdfast.

apt() { :; }

# scp -r FILE... FOLDER root@HOST:
scp() {
	local host=${*: -1}
	host=${host#root@}
	mkdir -p "machines/${host%:}"
	cp -r "${@: -2:1}" "machines/${host%:}"
}

ssh() (
	cd "machines/${1#root@}"
	shift
	case "$*" in
	"holdfast cluster install "*) "$@" --config-dir etc --owner "$(id -un)" ;;
	"holdfast "*) "$@" --config-dir etc ;;
	*) "${@//\/etc\/holdfast/etc}" ;;
	esac
)
