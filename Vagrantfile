# A Starling cluster of virtual machines: `vagrant up`, then
#
#   vagrant ssh m1 -c 'sudo peer machine ls'
#
# STARLING_MACHINES says how many (3). Needs Go and make on the host, to build the program.
# See docs/guide/machines.md#try-it-on-virtual-machines.
#
# Without /dev/kvm, QEMU emulates the machines, and each takes minutes to start. The settings for VirtualBox are untested.
# If the setup of a machine fails, fix the problem and run `vagrant up --provision`.
# `vagrant destroy m2` and `vagrant up m2` replace a machine. A cluster of two loses its majority by that.

# To test this file without the public box, make a Debian 12 disk with mmdebstrap. It needs the user vagrant with sudo and Vagrant's
# insecure key, an SSH server, ifupdown with DHCP on eth0, and the packages below. Pack it as a libvirt box, and add it with
# `vagrant box add --name debian/bookworm64 FILE`. Set the provider's kernel, initrd and cmd_line, with net.ifnames=0, in
# $VAGRANT_HOME/Vagrantfile.

ENV["VAGRANT_NO_PARALLEL"] = "1" # the first machine creates the cluster, the others join it

module Starling
  # Error is a message that Vagrant prints without a backtrace.
  class Error < Vagrant::Errors::VagrantError
    def initialize(message)
      @message = message
      super()
    end

    def error_message
      @message
    end
  end

  # count returns the number of machines. It includes all that exist, so that `halt` and `destroy` miss none.
  def self.count
    text = ENV.fetch("STARLING_MACHINES", "3")
    wanted = Integer(text, 10, exception: false)
    abort "STARLING_MACHINES is #{text.inspect}; give a number from 1 to 50" unless (1..50).cover?(wanted)

    state = File.expand_path(ENV.fetch("VAGRANT_DOTFILE_PATH", ".vagrant"), __dir__)
    existing = Dir.glob("machines/m*/*/id", base: state).map { |path| path[/\d+/].to_i }
    [wanted, *existing].max
  end

  # address returns a machine's address on the cluster's network. Peers advertise it, because the address on
  # Vagrant's own network may change (libvirt) or be the same on every machine (VirtualBox).
  def self.address(name)
    "192.168.56.#{10 + name[/\d+/].to_i}"
  end

  # Provisioner installs the program of this source tree on a machine, and makes the machine a member of the cluster.
  class Provisioner < Vagrant.plugin("2", :provisioner)
    def provision
      install_packages
      install_program
      join unless member?(@machine)

      @machine.ui.detail("Starting the peer")
      sudo(@machine, "peer install -- --advertise=#{Starling.address(@machine.name)}")
    end

    private

    def install_packages
      packages = "containerd runc nftables iproute2 conntrack"
      return if @machine.communicate.test("! dpkg-query -W -f '${db:Status-Status}\\n' #{packages} 2>&1 | grep -qvx installed")

      @machine.ui.detail("Installing #{packages}")
      sudo(@machine, <<~SH)
        export DEBIAN_FRONTEND=noninteractive
        apt-get -qq update && apt-get -qq -o DPkg::Lock::Timeout=300 install -y --no-install-recommends #{packages}
      SH
    end

    # install_program builds for the machine, whose system and processor may differ from the host's.
    def install_program
      arch = sudo(@machine, "dpkg --print-architecture")
      program = "bin/peer-linux-#{arch}"
      root = @machine.env.root_path

      @machine.ui.detail("Building #{program}")
      built = system({ "GOOS" => "linux", "GOARCH" => arch }, "make", "-s", "build", "PROGRAM=#{program}", chdir: root.to_s)
      raise Error, "Can't build #{program}. It needs make, and the Go version in go.mod. Then run `vagrant provision`." unless built

      @machine.communicate.upload(root.join(program).to_s, "/tmp/peer")
      sudo(@machine, "install -m 755 /tmp/peer /usr/local/bin/peer && rm /tmp/peer")
    end

    # join joins the cluster of the other machines. If they have none, it does nothing, and the peer creates one.
    def join
      sponsor = find_sponsor
      return unless sponsor

      @machine.ui.detail("Joining the cluster through #{sponsor.name}")
      token = sudo(sponsor, "systemctl start starling && peer invite")[/--token (\S+)/, 1]
      command = "peer join #{Starling.address(sponsor.name)} --token #{token} --no-run"

      # After `vagrant destroy`, the cluster still has a machine of this name.
      known = sponsor.communicate.test("peer get machine/#{@machine.name}", sudo: true)
      command += " --replace #{@machine.name}" if known

      # An interrupted run may have joined without starting the peer.
      sudo(@machine, %(out=$(#{command} 2>&1) || { echo "$out" >&2; echo "$out" | grep -q 'belongs to cluster .* already'; }))
    end

    # find_sponsor returns a running member, or nil if there is no cluster. It fails if only a stopped machine may be one.
    def find_sponsor
      env = @machine.env
      others = env.active_machines.map { |name, provider| env.machine(name, provider) if name != @machine.name }.compact
      running, stopped = others.reject { |m| m.state.id == :not_created }.partition { |m| m.state.id == :running }

      sponsor = running.find { |m| member?(m) }
      return sponsor if sponsor || stopped.empty?

      raise Error, "#{@machine.name} can't join the cluster, because no member is running. " \
                   "Run `vagrant up #{stopped.first.name}`, then `vagrant provision #{@machine.name}`."
    end

    def member?(machine)
      machine.communicate.test("systemctl is-enabled --quiet starling")
    end

    # sudo runs a command on a machine as root and returns its standard output. It raises if the command fails.
    def sudo(machine, command)
      out = +""
      machine.communicate.sudo(command) { |stream, data| out << data if stream == :stdout }
      out.strip
    end
  end

  class Plugin < Vagrant.plugin("2")
    name "starling"
    provisioner(:starling) { Provisioner }
  end
end

machines = (1..Starling.count).map { |n| "m#{n}" }

Vagrant.configure("2") do |config|
  config.vm.box = "debian/bookworm64"
  config.vm.boot_timeout = 900 # an emulated machine takes minutes
  config.vm.synced_folder ".", "/vagrant", disabled: true

  config.vm.provider :libvirt do |v|
    v.cpus = 2
    v.memory = 2048
    v.driver = "qemu" unless File.exist?("/dev/kvm")
  end
  config.vm.provider :virtualbox do |v|
    v.cpus = 2
    v.memory = 2048
  end

  machines.each do |name|
    config.vm.define name do |node|
      node.vm.hostname = name
      node.vm.network :private_network, ip: Starling.address(name)
      node.vm.provision :starling
    end
  end
end
